package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// kind is how a package's tests are built and run.
type kind int

const (
	plain   kind = iota // one test
	fuzzing             // one fuzz target
	raced               // all untagged tests of a package, with the race detector
)

// program is a package's tests, built in one way.
type program struct {
	dir  string // below the top of the tree
	kind kind
}

// job is what runs in one process, and passes or fails as a whole.
type job struct {
	program
	name       string
	fullDebian bool
	noQEMU     bool
}

// A mark is a comment line above a test.
const (
	fullDebianMark = "//tier:full-debian" // it boots a full Debian in QEMU, which takes many minutes
	noQEMUMark     = "//tier:no-qemu"     // it starts no virtual machine
)

func hasMark(f *ast.FuncDecl, mark string) bool {
	return f.Doc != nil && slices.ContainsFunc(f.Doc.List, func(c *ast.Comment) bool { return c.Text == mark })
}

func (j job) String() string { return j.dir + " " + j.name }

// findJobs lists a tier.
func findJobs(tier string) ([]job, error) {
	untagged, err := testFiles("./...")
	if err != nil {
		return nil, err
	}
	tagged, err := testFiles("-tags", tier, "./...")
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(tagged, func(file string, _ bool) bool { return untagged[file] })
	tests, err := functions(tagged, "Test", plain)
	if err != nil || tier != soak {
		return tests, err
	}
	targets, err := functions(untagged, "Fuzz", fuzzing)
	if err != nil {
		return nil, err
	}
	return slices.Concat(tests, targets, racedJobs(untagged)), nil
}

// racedJobs covers every package, so that none depends on which of them make ci chooses to race.
func racedJobs(files map[string]bool) []job {
	var jobs []job
	for _, file := range slices.Sorted(maps.Keys(files)) {
		j := job{program: program{filepath.Dir(file), raced}, name: "race-detector"}
		if !slices.Contains(jobs, j) {
			jobs = append(jobs, j)
		}
	}
	return jobs
}

// testFiles returns the test files that go list finds with these arguments.
func testFiles(args ...string) (map[string]bool, error) {
	out, err := output("go", append([]string{"list", "-find", "-json=Dir,Root,TestGoFiles,XTestGoFiles"}, args...)...)
	if err != nil {
		return nil, err
	}
	files := map[string]bool{}
	for list := json.NewDecoder(bytes.NewReader(out)); list.More(); {
		var p struct {
			Dir, Root                 string
			TestGoFiles, XTestGoFiles []string
		}
		if err := list.Decode(&p); err != nil {
			return nil, err
		}
		dir, err := filepath.Rel(p.Root, p.Dir)
		if err != nil {
			return nil, err
		}
		for _, name := range slices.Concat(p.TestGoFiles, p.XTestGoFiles) {
			files[filepath.Join(dir, name)] = true
		}
	}
	return files, nil
}

// functions makes a job of each function with this prefix.
func functions(files map[string]bool, prefix string, k kind) (jobs []job, err error) {
	for _, file := range slices.Sorted(maps.Keys(files)) {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for _, declaration := range parsed.Decls {
			f, ok := declaration.(*ast.FuncDecl)
			if ok && f.Recv == nil && strings.HasPrefix(f.Name.Name, prefix) && f.Name.Name != "TestMain" {
				jobs = append(jobs, job{
					program: program{filepath.Dir(file), k}, name: f.Name.Name,
					fullDebian: hasMark(f, fullDebianMark), noQEMU: hasMark(f, noQEMUMark),
				})
			}
		}
	}
	return jobs, nil
}

// output runs a program; what it complains of becomes part of the error.
func output(name string, args ...string) ([]byte, error) {
	var complaint bytes.Buffer
	cmd := exec.Command(name, args...)
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w: %s", name, args[0], err, bytes.TrimSpace(complaint.Bytes()))
	}
	return out, nil
}
