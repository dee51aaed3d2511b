// Package traffic shares out what a node sends to machines: it holds chunks of images to the
// configured limits, and lets boot files go ahead of them.
package traffic

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"

	"golang.org/x/time/rate"
)

// Responses take turns at a limit. The more there are, the smaller their steps, because an agent
// leaves a node that is silent for five seconds.
const (
	turnsPerSecond = 10
	minStep        = 256
	maxStep        = 64 << 10
)

// limit is a rate that responses share equally.
type limit struct {
	bucket    *rate.Limiter // serves in order of arrival
	responses atomic.Int64
}

// newLimit takes megabytes per second, and returns nil for 0.
func newLimit(megabytes int) *limit {
	if megabytes == 0 {
		return nil
	}
	bytes := megabytes * 1_000_000
	return &limit{bucket: rate.NewLimiter(rate.Limit(bytes), max(maxStep, bytes/50))} // the burst makes up for late timers
}

func (l *limit) step() int {
	return int(min(maxStep, max(minStep, float64(l.bucket.Limit())/turnsPerSecond/float64(l.responses.Load()))))
}

// Limits counts and limits the chunks that a node sends. The zero value limits nothing.
type Limits struct {
	total atomic.Pointer[limit]
	sent  atomic.Uint64

	mu      sync.RWMutex
	uplinks map[netip.Prefix]*limit
}

// SetTotal limits all responses, in megabytes per second; 0 for no limit. Those that began without a limit
// end without one.
func (l *Limits) SetTotal(megabytes int) {
	switch old, next := l.total.Load(), newLimit(megabytes); {
	case old == nil:
		l.total.Store(next)
	case next == nil:
		l.total.Store(nil)
		old.bucket.SetLimit(rate.Inf)
	default:
		old.bucket.SetLimit(next.bucket.Limit())
		old.bucket.SetBurst(next.bucket.Burst())
	}
}

// SetNetworks replaces the networks and their limits, as for SetTotal. A network that stays keeps its limit, which
// responses under way are using.
func (l *Limits) SetNetworks(megabytes map[netip.Prefix]int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	next := make(map[netip.Prefix]*limit, len(megabytes))
	for network, most := range megabytes {
		next[network] = cmp.Or(l.uplinks[network], newLimit(most))
	}
	l.uplinks = next
}

// Network returns the smallest network that holds the address, or the zero Prefix.
func (l *Limits) Network(addr netip.Addr) (network netip.Prefix, limited bool) {
	network, uplink := l.uplinkOf(addr)
	return network, uplink != nil
}

func (l *Limits) uplinkOf(addr netip.Addr) (netip.Prefix, *limit) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	addr = addr.Unmap()
	for bits := addr.BitLen(); bits >= 0; bits-- {
		network := netip.PrefixFrom(addr, bits).Masked()
		if uplink, ok := l.uplinks[network]; ok {
			return network, uplink
		}
	}
	return netip.Prefix{}, nil
}

// Sent is the number of bytes sent so far.
func (l *Limits) Sent() uint64 { return l.sent.Load() }

// Apply counts and limits the responses of h.
func (l *Limits) Apply(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		from, _ := netip.ParseAddrPort(r.RemoteAddr) // without an address, only the total applies
		_, uplink := l.uplinkOf(from.Addr())
		out := &limitedWriter{ResponseWriter: w, ctx: r.Context(), sent: &l.sent}
		// The uplink comes first, so that those who wait for it hold no share of the total.
		for _, one := range []*limit{uplink, l.total.Load()} {
			if one != nil {
				one.responses.Add(1)
				defer one.responses.Add(-1)
				out.limits = append(out.limits, one)
			}
		}
		h.ServeHTTP(out, r)
	})
}

type limitedWriter struct {
	http.ResponseWriter
	ctx    context.Context
	limits []*limit
	sent   *atomic.Uint64
}

func (w *limitedWriter) Write(p []byte) (written int, err error) {
	for written < len(p) {
		step := min(len(p)-written, maxStep)
		for _, l := range w.limits {
			step = min(step, l.step())
		}
		for _, l := range w.limits {
			if err := l.bucket.WaitN(w.ctx, step); err != nil {
				return written, err
			}
		}
		n, err := w.ResponseWriter.Write(p[written : written+step])
		written += n
		w.sent.Add(uint64(n))
		if err != nil {
			return written, err
		}
		_ = http.NewResponseController(w.ResponseWriter).Flush() // the next write reports a failure
	}
	return written, nil
}

// ReadFrom lets the kernel copy a file to the connection, unless a limit applies.
func (w *limitedWriter) ReadFrom(r io.Reader) (int64, error) {
	if len(w.limits) > 0 {
		return io.Copy(struct{ io.Writer }{w}, r)
	}
	n, err := io.Copy(w.ResponseWriter, r)
	w.sent.Add(uint64(n))
	return n, err
}

// Unwrap is for http.ResponseController.
func (w *limitedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
