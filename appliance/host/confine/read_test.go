package confine

import (
	"testing"

	"golang.org/x/sys/unix"
)

// Each call uses up a thread, so the runtime soon offers the main one.
func TestIDsAreNeverChangedOnTheMainThread(t *testing.T) {
	for range 1000 {
		if onSpareThread(func() bool { return unix.Gettid() == unix.Getpid() }) {
			t.Fatal("it ran on the main thread")
		}
	}
}
