package netboot

import (
	"testing"
	"time"
)

// patience is how long a test waits for what has to happen. Only a test that fails waits so long.
const patience = 30 * time.Second

// await waits for what a server does on its own time, such as counting a packet after it has answered.
func (s *setup) await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("never: %s; %v", what, s.Stats())
		}
	}
}

// awaitCount waits until a counter has reached n, and fails if it has gone beyond.
func (s *setup) awaitCount(t *testing.T, counter string, n uint64) {
	t.Helper()
	s.await(t, counter+" is counted", func() bool { return s.Stats()[counter] >= n })
	if got := s.Stats()[counter]; got != n {
		t.Errorf("%s is %d, want %d", counter, got, n)
	}
}

// awaitTold returns the decisions that the fleet has heard of, once there are n or more. A script is
// sent without waiting long for the fleet.
func (s *setup) awaitTold(t *testing.T, n int) []Decision {
	t.Helper()
	s.await(t, "the fleet is told", func() bool { return len(s.fleet.told()) >= n })
	return s.fleet.told()
}
