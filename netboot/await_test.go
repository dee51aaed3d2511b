package netboot

import (
	"fmt"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// eventually waits until a check has no complaint, or ends the test with its last one.
func eventually(t *testing.T, check func() error) {
	t.Helper()
	passes(t, testkit.Wait{}, check)
}

func passes(t testing.TB, wait testkit.Wait, check func() error) {
	t.Helper()
	var err error
	wait.Explain = func() string { return err.Error() }
	wait.Until(t, "the check passes", func() bool {
		err = check()
		return err == nil
	})
}

// await waits for what a server does on its own time, such as counting a packet after it has answered.
func (s *setup) await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	testkit.Wait{Explain: func() string { return fmt.Sprint(s.Stats()) }}.Until(t, what, holds)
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
