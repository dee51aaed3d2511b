package netboot

import "testing"

func TestCountersAreACopy(t *testing.T) {
	t.Parallel()
	var c counters
	c.add("a")
	st := c.snapshot()
	c.add("a")
	if st["a"] != 1 || c.snapshot()["a"] != 2 {
		t.Errorf("%v, then %v", st, c.snapshot())
	}
}
