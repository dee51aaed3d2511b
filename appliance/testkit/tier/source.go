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

// source identifies the content of the tree by two hashes. Commits play no part in them, so a pass still
// counts after the tested files are committed, and never counts for other files.
type source struct {
	code   string // everything but the documentation
	manual string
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
	code, manual := sha256.New(), sha256.New()
	for _, file := range files {
		description, err := describeFile(path.Join(dir, file))
		if err != nil {
			return source{}, err
		}
		hash := code
		if isDocumentation(file) {
			hash = manual
		}
		_, _ = fmt.Fprintf(hash, "%q %s\n", file, description)
	}
	return source{code: fmt.Sprintf("%.6x", code.Sum(nil)), manual: fmt.Sprintf("%.6x", manual.Sum(nil))}, nil
}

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
