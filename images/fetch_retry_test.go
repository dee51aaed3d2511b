package images

import (
	"context"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

func TestTheFirstRequestIsRepeated(t *testing.T) {
	t.Parallel()
	const silent = 0
	for name, c := range map[string]struct {
		failures []int
		pauses   []time.Duration // in seconds
		succeeds bool
	}{
		"a busy server":  {[]int{503, 502}, []time.Duration{1, 2}, true},
		"a rate limit":   {[]int{429}, []time.Duration{30}, true},
		"a long build":   {slices.Repeat([]int{silent}, firstTries), []time.Duration{1, 2, 4, 8, 16, 16}, true},
		"a dead server":  {slices.Repeat([]int{500}, firstTries), []time.Duration{1, 2, 4, 8, 16}, false},
		"a missing file": {[]int{404}, nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var requests atomic.Int32
			host, _ := serverAt(t, "127.0.0.1", func(w http.ResponseWriter, r *http.Request) {
				switch n := int(requests.Add(1)) - 1; {
				case n >= len(c.failures):
					_, _ = io.WriteString(w, "image")
				case c.failures[n] == silent:
					<-r.Context().Done()
				case c.failures[n] == http.StatusTooManyRequests:
					w.Header().Set("Retry-After", "30")
					fallthrough
				default:
					w.WriteHeader(c.failures[n])
				}
			})
			notices := 0
			f := NewFetcher(prefixes("127.0.0.0/8")).Retrying(func(string) { notices++ })
			direct := f.client.Transport.(*route).direct
			var pauses []time.Duration
			setTimeout := func() {
				direct.ResponseHeaderTimeout = fetchWait
				if len(pauses) < len(c.failures) && c.failures[len(pauses)] == silent {
					direct.ResponseHeaderTimeout = time.Millisecond
				}
			}
			setTimeout()
			f.pause = func(ctx context.Context, d time.Duration) error {
				pauses = append(pauses, d/time.Second)
				for int(requests.Load()) < len(pauses) && ctx.Err() == nil { // the server may be slower than the timeout
					time.Sleep(time.Millisecond)
				}
				setTimeout()
				return nil
			}
			got, err := fetchAll(t, f.Fetch, "http://"+host+"/image")
			if (got == "image") != c.succeeds || !slices.Equal(pauses, c.pauses) || notices != len(pauses) {
				t.Errorf("got %q (%v) after %d notices and the pauses %d, want the pauses %d", got, err, notices, pauses, c.pauses)
			}
		})
	}
}
