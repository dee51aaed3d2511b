// Package testkit provides shared test helpers that declare prerequisites, wait for conditions, create private
// namespaces, and limit how many VMs run at once. No shipped program links it.
package testkit

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// Slow leaves a test that takes seconds out of a run with -short.
func Slow(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("takes seconds")
	}
}

// lacks skips a test on a host that cannot run it. In the tests' own Debian, a skipped test counts as failed.
func lacks(t testing.TB, what string) {
	t.Helper()
	t.Skipf("needs %s; after make build, run it with .ci/in-root go test", what)
}

// NeedRoot says that the test has to run as root.
func NeedRoot(t testing.TB) {
	t.Helper()
	if os.Geteuid() != 0 {
		lacks(t, "root")
	}
	NeedNamespaces(t)
}

// NeedNamespaces says that the test creates network or mount namespaces, as root or in a user namespace.
func NeedNamespaces(t testing.TB) {
	t.Helper()
	if !canMakeNamespaces() {
		lacks(t, "the permission to create namespaces")
	}
}

// canMakeNamespaces is false in an unprivileged container, and where user namespaces are restricted.
var canMakeNamespaces = sync.OnceValue(func() bool {
	probe := exec.Command("true")
	probe.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Unshareflags: syscall.CLONE_NEWNS}
	if os.Geteuid() != 0 {
		probe.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		probe.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
	}
	return probe.Run() == nil
})

// basicPrograms are on every host: Go, the shells, find, grep, sed, and the part of coreutils that tests declare.
var basicPrograms = strings.Fields(`go sh bash find grep sed
	cat chgrp chmod dirname env ls mkfifo mv printf rm sha256sum sha512sum sort stat tee timeout touch true truncate`)

// Need says which programs (by name) and files (by absolute path) the test uses. Their packages are
// listed in .ci/packages. A test may assume go, sh, bash, coreutils, find, grep and sed.
//
// With -short, a test that needs anything else is skipped even if the host has it: the host's copy may be
// broken or of any version, and the quick tests must give the same result everywhere.
func Need(t testing.TB, names ...string) {
	t.Helper()
	for _, name := range names {
		if testing.Short() && !slices.Contains(basicPrograms, filepath.Base(name)) {
			t.Skipf("needs %s, and -short runs no optional program", name)
		}
		var err error
		if filepath.IsAbs(name) {
			_, err = os.Stat(name)
		} else {
			_, err = exec.LookPath(name)
		}
		if err != nil {
			lacks(t, name)
		}
	}
}

// startDir is read before any test can change the directory.
var startDir, _ = os.Getwd()

// Repository returns the top of the source tree.
func Repository(t testing.TB) string {
	t.Helper()
	for dir := startDir; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	t.Fatalf("there is no go.mod above %q", startDir)
	return ""
}

// chrootVariable is set in the test chroot, which can build every target.
const chrootVariable = "LPMOS_TEST_CHROOT"

var errHostCannotMake = errors.New("this host cannot build what the test needs; run it with .ci/in-root go test")

// made holds the result of runMake for each target that this process has asked for.
var made sync.Map

// Made brings a target of the Makefile up to date, such as build/images/tiny.raw, and returns its path.
// Most targets need Debian's tools and mirrors, so a failure outside the test chroot skips the test.
func Made(t testing.TB, target string) string {
	t.Helper()
	Slow(t)
	Need(t, "make")
	top := Repository(t)
	result, known := made.Load(target)
	if !known {
		result = runMake(t, top, target)
		made.Store(target, result)
	}
	err, _ := result.(error)
	if errors.Is(err, errHostCannotMake) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(top, target)
}

func runMake(t testing.TB, top, target string) error {
	// Two runs of make must not write one file, but a target that is ready need not wait for another.
	if exec.Command("make", "-C", top, "--question", target).Run() == nil {
		return nil
	}
	turn := lock(t, filepath.Join(top, "build", "make.lock"))
	defer func() { _ = turn.Close() }()
	out, err := exec.Command("make", "-C", top, target).CombinedOutput()
	if err == nil {
		return nil
	}
	failure := fmt.Errorf("make %s: %w\n%s", target, err, out)
	if os.Getenv(chrootVariable) != "" {
		return failure
	}
	// A compile error is not the host's fault.
	out, err = exec.Command("go", "build", "-C", top, "-buildvcs=false", "./...").CombinedOutput()
	if err != nil {
		return fmt.Errorf("go build: %w\n%s", err, out)
	}
	return fmt.Errorf("%w\n%w", errHostCannotMake, failure)
}

// ManualMark is what ReadsManual writes into a test's log. The system test runner (testkit/tier) looks for it to
// decide which tests to run again after a change to the documentation.
const ManualMark = "this test reads the manual"

// ReadsManual says that the result of a system test depends on the documentation: Markdown files outside
// testdata, or the pictures in docs. Only such tests have to run again after a change to those files.
func ReadsManual(t testing.TB) {
	t.Helper()
	t.Log(ManualMark)
}

// SizeVariable holds the size of a soak, in percent.
const SizeVariable = "LPMOS_SOAK_SIZE"

// Scaled returns how many of its full number of rounds a soak test is to run, and at least one.
func Scaled(t testing.TB, full int) int {
	t.Helper()
	text := os.Getenv(SizeVariable)
	if text == "" {
		return full
	}
	percent, err := strconv.Atoi(text)
	if err != nil || percent < 1 {
		t.Fatalf("%s is %q; give a number of percent, such as 10", SizeVariable, text)
	}
	return max(1, full*percent/100)
}
