package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
)

// source identifies the content of the tree by hashes. Commits play no part in them, so a pass still
// counts after the tested files are committed, and never counts for other files.
type source struct {
	code   string // everything but the documentation
	manual string

	shared string            // the code that any test may depend on
	tests  map[string]string // the rest of the code, by the package that it belongs to
}

// lintPackage has the soak test that runs the linters, which read the tests of every package.
const lintPackage = "appliance/testkit"

// key identifies the code that a package's tests depend on.
func (s source) key(dir string) string {
	if dir == lintPackage {
		return s.code
	}
	return shortHash(s.shared + s.tests[dir])
}

// sharedTestdata is read by the tests of other packages, or by Makefile rules that build their inputs.
var sharedTestdata = []string{
	"agent/recording/testdata/machines/",
	"appliance/e2e/journey/testdata/debian-installer",
	"appliance/e2e/journey/testdata/golden.sh",
	"appliance/e2e/journey/testdata/make-",
	"appliance/e2e/released/testdata/",
	"appliance/host/packaging/testdata/mkroot",
	"ui/filter/testdata/cases.json",
}

// testOwner returns the package whose tests alone depend on a file, if there is one.
func testOwner(file string) (dir string, owned bool) {
	if slices.ContainsFunc(sharedTestdata, func(prefix string) bool { return strings.HasPrefix(file, prefix) }) {
		return "", false
	}
	if dir, _, found := strings.Cut("/"+file, "/testdata/"); found {
		return path.Clean("." + dir), true
	}
	return path.Dir(file), strings.HasSuffix(file, "_test.go")
}

func (s source) String() string { return "source " + s.code }

// isDocumentation is false for the programs and configurations in docs/examples, which tests run.
func isDocumentation(file string) bool {
	if slices.Contains(strings.Split(file, "/"), "testdata") {
		return false
	}
	isPicture := path.Dir(file) == "docs" && path.Ext(file) == ".png"
	return isPicture || path.Ext(file) == ".md"
}

// workTree is the checkout that the user edits. It also holds the results.
type workTree struct {
	dir    string
	commit string // ends in "+edits" if there are uncommitted changes
}

func readWorkTree() (workTree, error) {
	head, err := output("git", "rev-parse", "--short=8", "HEAD")
	if err != nil {
		return workTree{}, err
	}
	// Without the option, git would replace the user's index with one that belongs to root.
	edits, err := output("git", "--no-optional-locks", "status", "--porcelain", "--untracked-files")
	if err != nil {
		return workTree{}, err
	}
	commit := strings.TrimSpace(string(head))
	if len(edits) > 0 {
		commit += "+edits"
	}
	dir, err := os.Getwd()
	return workTree{dir, commit}, err
}

// sourceFiles returns the sorted names of the files in dir that git does not ignore.
func sourceFiles(dir string) ([]string, error) {
	list, err := output("git", "-C", dir, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	files := strings.FieldsFunc(string(list), func(r rune) bool { return r == 0 })
	slices.Sort(files)
	// git also lists nested repositories, and files whose deletion is not yet committed.
	return slices.DeleteFunc(slices.Compact(files), func(file string) bool {
		info, err := os.Lstat(path.Join(dir, file))
		if err != nil {
			return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
		}
		return info.IsDir()
	}), nil
}

// readSource hashes the source files in dir.
func readSource(dir string) (source, error) {
	files, err := sourceFiles(dir)
	if err != nil {
		return source{}, err
	}
	var code, manual, shared strings.Builder
	tests := map[string]string{}
	for _, file := range files {
		description, err := describeFile(path.Join(dir, file))
		if err != nil {
			return source{}, err
		}
		line := fmt.Sprintf("%q %s\n", file, description)
		if isDocumentation(file) {
			manual.WriteString(line)
			continue
		}
		code.WriteString(line)
		if owner, owned := testOwner(file); owned {
			tests[owner] = shortHash(tests[owner] + line)
		} else {
			shared.WriteString(line)
		}
	}
	return source{code: shortHash(code.String()), manual: shortHash(manual.String()), shared: shortHash(shared.String()), tests: tests}, nil
}

func shortHash(text string) string { return fmt.Sprintf("%.6x", sha256.Sum256([]byte(text))) }

// describeFile returns what git would store of a file: its kind and its content.
func describeFile(file string) (string, error) {
	info, err := os.Lstat(file)
	if err != nil {
		return "", err
	}
	if !info.Mode().IsRegular() {
		target, err := os.Readlink(file)
		return fmt.Sprintf("link %q", target), err
	}
	content, err := os.ReadFile(file)
	executable := info.Mode()&0o100 != 0
	return fmt.Sprintf("%t %x", executable, sha256.Sum256(content)), err
}

// checkUnchanged fails if the code is no longer that of s or, with manualToo, the documentation.
func (s source) checkUnchanged(manualToo bool) error {
	now, err := readSource(".")
	if err != nil {
		return err
	}
	if now.code != s.code || (manualToo && now.manual != s.manual) {
		return errors.New("the source has changed in the copy under build/tier while the tests ran; git status there shows how")
	}
	return nil
}
