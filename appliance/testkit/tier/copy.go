package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// downloads are the files that the copy takes from the work tree instead of fetching them again. They are not shared,
// because the tests run as root, and their files would block a user's build in the work tree.
var downloads = []string{"build/cache/[^.]*", "build/images/.packages/[^.]*", "build/tools/tofu"}

// enterCopy updates the tier's copy of the work tree, and makes it the working directory until leave is called.
// The copy keeps its own build output between runs.
func enterCopy(tree workTree, tier string) (leave func(), err error) {
	dir := filepath.Join(tree.dir, "build", "tier", tier)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	lock, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	leave = func() {
		_ = os.Chdir(tree.dir)
		_ = lock.Close()
	}
	for _, step := range []func() error{
		func() error { return lockCopy(lock) },
		func() error { return copyHistory(dir) },
		func() error { return copySource(dir) },
		func() error { return commitEdits(dir) },
		func() error { return copyDownloads(dir) },
		func() error { return os.Chdir(dir) },
	} {
		if err := step(); err != nil {
			leave()
			return nil, fmt.Errorf("copy the source to %s: %w", dir, err)
		}
	}
	return leave, nil
}

func lockCopy(dir *os.File) error {
	err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return errors.New("another run is using it; wait for that run or stop it")
	}
	return err
}

// copyHistory makes dir a repository at the same commit, because some tests build earlier releases. Unlike
// git worktree, it writes nothing to the user's repository, so deleting dir leaves nothing behind.
func copyHistory(dir string) error {
	// Hooks and git rebase --exec set variables that would send every command to the user's repository.
	variables, err := output("git", "rev-parse", "--local-env-vars")
	if err != nil {
		return err
	}
	for name := range strings.FieldsSeq(string(variables)) {
		_ = os.Unsetenv(name)
	}
	repository := filepath.Join(dir, ".git")
	if err := os.RemoveAll(repository); err != nil {
		return err
	}
	if _, err := output("git", "clone", "--bare", "--shared", "--template=", ".", repository); err != nil {
		return err
	}
	if _, err := output("git", "-C", dir, "config", "core.bare", "false"); err != nil {
		return err
	}
	_, err = output("git", "-C", dir, "read-tree", "HEAD")
	return err
}

// commitEdits lets the tests that clone the repository see uncommitted edits too.
func commitEdits(dir string) error {
	edits, err := output("git", "-C", dir, "status", "--porcelain", "--untracked-files")
	if err != nil || len(edits) == 0 {
		return err
	}
	if _, err := output("git", "-C", dir, "add", "--all"); err != nil {
		return err
	}
	_, err = output("git", "-C", dir, "-c", "user.name=tier", "-c", "user.email=tier@example.org",
		"commit", "--allow-empty", "--no-gpg-sign", "--message=Uncommitted edits")
	return err
}

// copySource leaves unchanged files alone, so that make rebuilds only what an edit affects.
func copySource(dir string) error {
	wanted, err := sourceFiles(".")
	if err != nil {
		return err
	}
	present, err := sourceFiles(dir)
	if err != nil {
		return err
	}
	for _, file := range present {
		if _, found := slices.BinarySearch(wanted, file); found {
			continue
		}
		if err := os.RemoveAll(filepath.Join(dir, file)); err != nil {
			return err
		}
	}
	for _, file := range wanted {
		if err := copyIfChanged(file, filepath.Join(dir, file)); err != nil {
			return err
		}
	}
	return nil
}

func copyIfChanged(from, to string) error {
	want, err := describeFile(from)
	if err != nil {
		return err
	}
	have, err := describeFile(to)
	if err == nil && have == want {
		return nil
	}
	info, err := os.Lstat(from)
	if err != nil {
		return err
	}
	if err := errors.Join(os.RemoveAll(to), os.MkdirAll(filepath.Dir(to), 0o755)); err != nil {
		return err
	}
	if info.Mode()&fs.ModeSymlink != 0 {
		target, err := os.Readlink(from)
		if err != nil {
			return err
		}
		return os.Symlink(target, to)
	}
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, content, info.Mode().Perm())
}

func copyDownloads(dir string) error {
	partial := filepath.Join(dir, "build", "partial-download")
	for _, pattern := range downloads {
		matches, _ := filepath.Glob(pattern) // the patterns are valid
		for _, from := range matches {
			to := filepath.Join(dir, from)
			if _, err := os.Lstat(to); err == nil {
				continue
			}
			if err := errors.Join(os.RemoveAll(partial), os.MkdirAll(filepath.Dir(to), 0o755)); err != nil {
				return err
			}
			if _, err := output("cp", "-aH", "--reflink=auto", from, partial); err != nil {
				return err
			}
			if err := os.Rename(partial, to); err != nil {
				return err
			}
		}
	}
	return nil
}

// saveFuzzInputs moves the inputs that made a fuzz target fail to the work tree. The next run would delete them here.
func saveFuzzInputs(j job, tree workTree) error {
	inputs, err := output("git", "ls-files", "--others", filepath.Join(j.dir, "testdata", "fuzz", j.name))
	if err != nil {
		return err
	}
	for file := range strings.FieldsSeq(string(inputs)) {
		if err := copyIfChanged(file, filepath.Join(tree.dir, file)); err != nil {
			return err
		}
		if err := os.Remove(file); err != nil {
			return err
		}
	}
	return nil
}
