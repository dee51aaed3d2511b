package main

import (
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheAgentRetreatsOnlyFromSilenceAndBeforeItWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var left atomic.Int32
		marker, leave := filepath.Join(t.TempDir(), "stays"), func() { left.Add(1) }
		after := func(d time.Duration, want int32) {
			t.Helper()
			time.Sleep(d)
			if left.Load() != want {
				t.Fatalf("it has left %d times, not %d", left.Load(), want)
			}
		}
		r := newRetreat(time.Minute, marker, leave)
		after(50*time.Second, 0)
		r.postpone()
		after(50*time.Second, 0)
		after(20*time.Second, 1)
		if err := newRetreat(time.Minute, marker, leave).callOff(); err != nil {
			t.Fatal(err)
		}
		newRetreat(time.Minute, marker, leave) // after a crash
		after(time.Hour, 1)
	})
}
