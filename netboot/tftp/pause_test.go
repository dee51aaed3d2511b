package tftp

import (
	"testing"
	"time"
)

func TestAClientThatMayPauseGetsMoreTime(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name        string
		responds    bool
		least, most time.Duration
	}{
		{"paused", true, 90 * time.Second, 2 * time.Minute},
		{"a forged request", false, 0, firstTries * maxTimeout},
	} {
		begin := time.Unix(1700000000, 0)
		s := newSender(1<<20, 1024, 1, true, 0)
		s.mayPause = true
		s.start(begin)
		if c.responds {
			s.acknowledge(0, begin.Add(time.Millisecond))
		}
		var err error
		var waited time.Duration
		for err == nil && waited <= c.most {
			waited = s.due().Sub(begin)
			_, err = s.expire(s.due())
		}
		if waited < c.least || waited > c.most {
			t.Errorf("%s: waited %v, want %v to %v", c.name, waited, c.least, c.most)
		}
	}
}
