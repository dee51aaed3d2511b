package traffic

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// receiver notes how a response arrives.
type receiver struct {
	*httptest.ResponseRecorder
	last     time.Time
	silence  time.Duration
	sendfile bool
}

func (r *receiver) Flush() { r.silence, r.last = max(r.silence, time.Since(r.last)), time.Now() }

func (r *receiver) ReadFrom(from io.Reader) (int64, error) {
	r.sendfile = true
	return r.Body.ReadFrom(from)
}

func TestLimits(t *testing.T) {
	t.Parallel()
	chunk := bytes.Repeat([]byte("0123456789"), 2000) // 200 of them are 4 MB
	for name, c := range map[string]struct {
		total, uplink   int
		inside, outside float64 // seconds for 200 machines in the network, and for 200 others
	}{
		"none":   {0, 0, 0, 0},
		"total":  {1, 0, 8, 8},
		"uplink": {0, 1, 4, 0},
		"both":   {5, 1, 4, 1},
		"lowest": {1, 1, 8, 8},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var l Limits
				l.SetTotal(c.total)
				l.SetNetworks(map[netip.Prefix]int{netip.MustParsePrefix("10.0.0.0/8"): 0, netip.MustParsePrefix("10.9.0.0/24"): c.uplink})
				h := l.Apply(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(chunk))
				}))
				var both sync.WaitGroup
				for from, want := range map[string]float64{"10.9.0.7:1": c.inside, "10.8.0.7:1": c.outside} {
					both.Go(func() {
						began := time.Now()
						for _, got := range fetchTogether(h, from, 200) {
							if !bytes.Equal(got.Body.Bytes(), chunk) || got.silence > 1500*time.Millisecond || got.sendfile != (want == 0) {
								t.Errorf("%s: %d bytes, silent for %s, sendfile %t", from, got.Body.Len(), got.silence, got.sendfile)
								break
							}
						}
						if took := time.Since(began).Seconds(); took < want*0.85 || took > want*1.15 {
							t.Errorf("%s took %.1f s, want %.1f", from, took, want)
						}
					})
				}
				both.Wait()
				if l.Sent() != 8e6 {
					t.Errorf("counted %d bytes", l.Sent())
				}
			})
		})
	}
}

func fetchTogether(h http.Handler, from string, n int) (all []*receiver) {
	var wg sync.WaitGroup
	for range n {
		w, r := &receiver{ResponseRecorder: httptest.NewRecorder(), last: time.Now()}, httptest.NewRequest(http.MethodGet, "/", nil)
		r.RemoteAddr = from
		all = append(all, w)
		wg.Go(func() { h.ServeHTTP(w, r) })
	}
	wg.Wait()
	return all
}
