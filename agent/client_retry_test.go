package agent

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestConcurrentRequestsWarnOnce(t *testing.T) {
	t.Parallel()
	const lanes = 4
	r := newRig(t)
	var down atomic.Bool
	node := r.sibling(func(http.ResponseWriter, *http.Request) bool {
		if down.Load() {
			panic(http.ErrAbortHandler)
		}
		return true
	})
	paused := make(chan chan struct{})
	cfg := r.config()
	cfg.Nodes, cfg.Rand = []string{node.URL}, func() float64 { return 0 }
	cfg.Sleep = func(context.Context, time.Duration) error {
		resume := make(chan struct{})
		paused <- resume
		<-resume
		return nil
	}
	c := newClient(cfg)
	for _, outage := range []struct{ tries, warnings int }{{1, 1}, {9, 1}, {20, 3}} {
		before := len(r.console.String())
		down.Store(true)
		var requests sync.WaitGroup
		for range lanes {
			requests.Go(func() {
				if err := c.retry(t.Context(), query{method: "GET", path: "/", limit: requestTime}); err != nil {
					t.Error(err)
				}
			})
		}
		for try := 1; try <= outage.tries; try++ {
			var waiting [lanes]chan struct{}
			for i := range waiting {
				waiting[i] = <-paused
			}
			down.Store(try < outage.tries)
			for _, resume := range waiting {
				close(resume)
			}
		}
		requests.Wait()
		if got := strings.Count(r.console.String()[before:], "; retrying"); got != outage.warnings {
			t.Errorf("%d warnings in %d tries, want %d", got, outage.tries, outage.warnings)
		}
	}
}
