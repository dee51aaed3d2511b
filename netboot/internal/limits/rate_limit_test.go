package limits

import (
	"testing"
	"time"
)

func TestABucketGivesAllItHasAtOnceAndFillsAgain(t *testing.T) {
	t.Parallel()
	now := time.Unix(1700000000, 0)
	b := &TokenBucket{Burst: 10, Each: 2}
	given := func(after time.Duration) (n int) {
		now = now.Add(after)
		for range 100 {
			if b.Allow(now) {
				n++
			}
		}
		return n
	}
	for _, c := range []struct {
		after time.Duration
		want  int
	}{{0, 10}, {0, 0}, {time.Second, 2}, {500 * time.Millisecond, 1}, {100 * time.Millisecond, 0}, {time.Hour, 10}, {-time.Hour, 0}, {time.Second, 2}} {
		if got := given(c.after); got != c.want {
			t.Errorf("%s later: %d, want %d", c.after, got, c.want)
		}
	}
	if !(*TokenBucket)(nil).Allow(now) {
		t.Error("none at all lets nothing happen")
	}
}
