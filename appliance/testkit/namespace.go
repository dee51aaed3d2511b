package testkit

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab/netns"
)

// These variables tell a copy of the test program that it runs in namespaces of its own.
const (
	programApart = "LPMOS_TEST_PROGRAM_APART"
	testApart    = "LPMOS_TEST_APART"
)

// again returns a command that runs the test program with a network and mounts of its own. The child dies
// with the thread that starts it, so the caller locks that thread.
func again(variable string, args ...string) *exec.Cmd {
	cmd := exec.Command(os.Args[0], args...)
	cmd.Dir = startDir
	cmd.Env = append(os.Environ(), variable+"=1")
	// With Unshareflags, Go also makes the mounts private.
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	return cmd
}

// RunApart is m.Run with a network and mounts of its own, in which no interface is up. Without root, and
// for fuzzing, the tests run where they are, and NeedApart skips those that would change the host.
func RunApart(m *testing.M) int {
	flag.Parse()
	fuzzing := flag.Lookup("test.fuzz").Value.String() != ""
	if IsApart() || fuzzing || os.Geteuid() != 0 {
		return m.Run()
	}
	runtime.LockOSThread()
	cmd := again(programApart, os.Args[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	if err := cmd.Start(); err != nil {
		fmt.Fprintln(os.Stderr, "no namespaces:", err)
		return m.Run()
	}
	_ = cmd.Wait() // the exit code says it all
	return cmd.ProcessState.ExitCode()
}

// IsApart reports whether RunApart has given this program its own namespaces.
func IsApart() bool { return os.Getenv(programApart) != "" }

// NeedApart says that the test changes the network or the mounts that RunApart has made.
func NeedApart(t testing.TB) {
	t.Helper()
	if !IsApart() {
		lacks(t, "root, for namespaces of its own")
	}
}

// RanApart runs one test again, in a process with a network and mounts of its own in which no interface
// is up. It returns true in the first process, where the test then returns, and false in the second.
func RanApart(t *testing.T) bool {
	t.Helper()
	if os.Getenv(testApart) != "" {
		return false
	}
	NeedRoot(t)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	only := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	out, err := again(testApart, "-test.run="+only, "-test.v", fmt.Sprint("-test.short=", testing.Short())).CombinedOutput()
	t.Logf("%s", out)
	switch {
	case err != nil:
		t.Errorf("in a process of its own: %v", err)
	case bytes.Contains(out, []byte("--- SKIP: ")):
		t.Skip("it was skipped in a process of its own")
	case !bytes.Contains(out, []byte("--- PASS: "+t.Name()+" ")):
		t.Error("it did not run in the process of its own")
	}
	return true
}

// Network is a network namespace that lasts as long as a test.
type Network struct {
	PID string // of a process in it, for nsenter and for "ip link set … netns"
}

// NewNetwork makes a network namespace in which no interface is up.
func NewNetwork(t testing.TB) Network {
	t.Helper()
	NeedRoot(t)
	// It ends with its input, and so with this process, however that ends.
	holder := exec.Command("cat")
	holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	input, err := holder.StdinPipe()
	if err == nil {
		err = holder.Start()
	}
	if err != nil {
		t.Fatalf("make a network namespace: %v", err)
	}
	t.Cleanup(func() {
		_ = input.Close()
		_ = holder.Wait()
	})
	return Network{PID: strconv.Itoa(holder.Process.Pid)}
}

// Do runs f on a thread in the namespace. Sockets that it opens stay there.
func (n Network) Do(f func() error) error {
	ns, err := os.Open("/proc/" + n.PID + "/ns/net")
	if err != nil {
		return err
	}
	return errors.Join(netns.Do(ns, f), ns.Close())
}

// Command returns a command that runs a program in the namespace.
func (n Network) Command(program string, args ...string) *exec.Cmd {
	return exec.Command("nsenter", append([]string{"--target", n.PID, "--net", program}, args...)...)
}
