package netns

import (
	"errors"
	"syscall"
	"testing"
)

// Each call uses up a thread, so the runtime soon offers the main one.
func TestTheMainThreadStaysWhereItIs(t *testing.T) {
	for range 1000 {
		err := Apart(func() error {
			if syscall.Gettid() == syscall.Getpid() {
				return errors.New("ran on the main thread")
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}
