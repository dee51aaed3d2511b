// Package testwait lets tests wait for a condition. It is a leaf, so that the test kit of any layer can use it.
package testwait

import (
	"cmp"
	"testing"
	"time"
)

// Patience is how long a test waits before it takes something for hung. It is no judgement of speed, and
// has to be enough on the busiest host.
const Patience = 2 * time.Minute

// Wait is a way of waiting. Every field is optional.
type Wait struct {
	Patience time.Duration // without progress
	Every    time.Duration // between two looks
	Progress func() int64  // a number that changes while work goes on
	Explain  func() string // adds to the message of a failure
}

// extensions limits how far progress can extend the timeout, because a machine in a boot loop also looks busy.
const extensions = 5

// Until returns once a condition holds, and ends the test if that never happens.
func (w Wait) Until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	patience := cmp.Or(w.Patience, Patience)
	began := time.Now()
	moved := began
	var last int64
	for !holds() {
		if w.Progress != nil {
			now := w.Progress()
			if now != last {
				last, moved = now, time.Now()
			}
		}
		if time.Since(moved) > patience || time.Since(began) > extensions*patience {
			if w.Explain != nil {
				what += "\n" + w.Explain()
			}
			t.Fatalf("waited %s in vain: %s", time.Since(began).Round(time.Second), what)
		}
		time.Sleep(cmp.Or(w.Every, 5*time.Millisecond))
	}
}
