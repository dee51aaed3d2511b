// Package netns runs code and programs in network namespaces that have no name, so that the kernel
// removes them however their owner ends.
package netns

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// New makes an empty network namespace. It lives as long as the file is
// open or a process is in it.
func New() (*os.File, error) {
	var ns *os.File
	err := Apart(func() error {
		if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
			return fmt.Errorf("cannot create a network namespace: %w", err)
		}
		var err error
		ns, err = os.Open("/proc/thread-self/ns/net")
		return err
	})
	return ns, err
}

// Apart runs f on its own thread, whose namespace f may change. The thread exits with f, and Pdeathsig
// kills what f has started.
func Apart(f func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // and never unlock after f: the runtime throws the thread away
		if syscall.Gettid() != syscall.Getpid() {
			done <- f()
			return
		}
		// The main thread cannot exit, and its namespace is the one that "nsenter -t PID" enters.
		// While it is locked here, f gets another.
		defer runtime.UnlockOSThread()
		done <- Apart(f)
	}()
	return <-done
}

// Do runs f on a thread in the namespace.
func Do(ns *os.File, f func() error) error {
	return Apart(func() error {
		if err := unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("cannot enter the network namespace: %w", err)
		}
		return f()
	})
}

// Start runs a program in the namespace and calls ended once when it exits.
func Start(ns *os.File, cmd *exec.Cmd, ended func(error)) error {
	started, failed := make(chan struct{}), make(chan error, 1)
	go func() {
		failed <- Do(ns, func() error {
			if err := cmd.Start(); err != nil {
				return err
			}
			close(started)
			// Waiting here keeps the thread, and by Pdeathsig the program, alive.
			ended(cmd.Wait())
			return nil
		})
	}()
	select {
	case <-started:
		return nil
	case err := <-failed:
		return err
	}
}
