package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func shell(t *testing.T, script string) string {
	t.Helper()
	out, err := output("sh", "-exc", script)
	must(t, err)
	return strings.TrimSpace(string(out))
}

func TestAnEditInTheWorkTreeOutdatesARunWithoutStoppingIt(t *testing.T) {
	enterProject(t)
	head := shell(t, "git rev-parse --short=8 HEAD")
	expect(t, options{list: true}, true, `TestMirror +yes +- +not run.*TestMoody +no +- +not run\n2 of 2`)
	shell(t, "test ! -e build")

	t.Setenv("MOOD", "edit")
	t.Setenv("EDITED", shell(t, "pwd")+"/new.txt")
	expect(t, options{}, true, "2 of the tier's 2 tests have passed.*work tree has changed")
	expect(t, options{check: true}, false, "2 of 2 tests have not passed")
	expect(t, options{list: true}, true, "TestMirror +yes +"+head+" +outdated")

	t.Setenv("MOOD", "fail")
	expect(t, options{}, false, "FAILED")
	expect(t, options{list: true}, true, "STATUS\np +TestMoody +no +"+head+" +FAILED at "+head+`\+edits\n1 of 2`)
	must(t, os.Remove("new.txt"))
	expect(t, options{list: true}, true, "^0 of 2")
}

func TestTheFullDebianTestsAreAGroup(t *testing.T) {
	enterProject(t)
	expect(t, options{fullDebian: "maybe"}, false, "FULL_DEBIAN")
	expect(t, options{fullDebian: "skip"}, true, "^1 tests to run.*TestMoody")
	expect(t, options{check: true}, false, "1 of 2 tests have not passed.*TestMirror")
	expect(t, options{fullDebian: "only"}, true, "^1 tests to run.*; 0 have passed.*TestMirror")
}

func TestTheTestsWithoutQEMUAreAGroupAndCannotStartIt(t *testing.T) {
	enterProject(t)
	expect(t, options{qemu: "maybe"}, false, "QEMU is")
	expect(t, options{qemu: "skip", fullDebian: "only"}, false, "QEMU=skip excludes every test")
	expect(t, options{qemu: "only"}, true, "^1 tests to run.*TestMirror")

	working := t.TempDir()
	must(t, os.WriteFile(filepath.Join(working, "qemu-system-x86_64"), []byte("#!/bin/sh\n"), 0o755))
	t.Setenv("PATH", working+":"+os.Getenv("PATH"))
	t.Setenv("MOOD", "boot")
	expect(t, options{qemu: "skip"}, false, `^1 tests to run.*TestMoody +\w+ +FAILED`)
	t.Setenv("MOOD", "")
	expect(t, options{qemu: "skip"}, true, "^1 tests to run.*TestMoody")
}

func TestTheCopyFollowsTheWorkTreeAndKeepsWhatItHasBuilt(t *testing.T) {
	enterProject(t)
	linked := filepath.Join(t.TempDir(), "linked")
	shell(t, "git worktree add --detach "+linked)
	t.Chdir(linked)
	shell(t, `printf 'build/image: recipe\n\tcat recipe >>$@\n' >Makefile; echo one >recipe; touch deleted script file
		mkdir -p build/cache/kernel_1; touch build/cache/kernel_1/vmlinuz`)
	commit(t)
	runAfter := func(edit, wantImage string) {
		t.Helper()
		shell(t, edit)
		const state = "git rev-parse HEAD; git status --porcelain; git worktree list; go list ./..."
		before := shell(t, state)
		t.Setenv("GIT_DIR", shell(t, "git rev-parse --absolute-git-dir")) // as in a hook
		expect(t, options{targets: "build/image"}, true, "2 of the tier's 2 tests")
		expect(t, options{check: true}, true, "^$")
		if after := shell(t, state); after != before {
			t.Errorf("the work tree has changed from\n%s\nto\n%s", before, after)
		}
		if image := shell(t, "cat build/tier/system/build/image"); image != wantImage {
			t.Errorf("after %q, the image is %q, want %q", edit, image, wantImage)
		}
	}
	runAfter("touch untracked", "one")
	runAfter("rm deleted untracked file; chmod +x script; ln -s recipe link; mkdir file; touch file/inside", "one")
	runAfter("echo two >recipe; rm -r file; touch file", "one\ntwo")
	shell(t, `cd build/tier/system; test -e build/cache/kernel_1/vmlinuz; git cat-file -e HEAD~2
		git clone --depth 1 "file://$PWD" ../clone; grep two ../clone/recipe`)
	expect(t, options{targets: "missing", subject: "nothing"}, false, "none of the 2 tests")
	expect(t, options{targets: "missing"}, false, "make missing")
}

func TestASecondRunDoesNotTouchTheCopy(t *testing.T) {
	enterProject(t)
	tree, err := readWorkTree()
	must(t, err)
	leave, err := enterCopy(tree, system)
	must(t, err)
	defer leave()
	t.Chdir(tree.dir)
	expect(t, options{}, false, "another run")
}

func TestAFailingFuzzInputReachesTheWorkTree(t *testing.T) {
	enterProject(t)
	tree, err := readWorkTree()
	must(t, err)
	leave, err := enterCopy(tree, soak)
	must(t, err)
	defer leave()
	o := options{tier: soak, size: 1}
	rec, err := openRecord(o, tree)
	must(t, err)
	// A script stands in for the fuzzer, whose build would instrument the standard library.
	fuzzer := filepath.Join(t.TempDir(), "fuzzer")
	must(t, os.WriteFile(fuzzer, []byte("#!/bin/sh\nmkdir -p testdata/fuzz/FuzzIt; touch testdata/fuzz/FuzzIt/1; exit 1"), 0o755))
	r := runner{options: o, record: rec, out: io.Discard}
	must(t, r.runOne(t.Context(), job{program: program{"p", fuzzing}, name: "FuzzIt"}, func() (string, error) { return fuzzer, nil }))
	must(t, rec.source.checkUnchanged(true))
	_, err = os.Stat(filepath.Join(tree.dir, "p/testdata/fuzz/FuzzIt/1"))
	must(t, err)
}
