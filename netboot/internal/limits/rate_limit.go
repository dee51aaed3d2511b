// Package limits bounds the packets, log lines, downloads and memory that clients can cause.
package limits

import (
	"log/slog"
	"sync"
	"time"
)

// RateLimit is a fixed-window rate limiter. The zero value is ready.
type RateLimit struct {
	mu    sync.Mutex
	begun time.Time
	n     int
}

// Allow counts an event and reports whether the current window is still within the limit.
func (p *RateLimit) Allow(now time.Time, span time.Duration, most int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if since := now.Sub(p.begun); since < 0 || since >= span {
		p.begun, p.n = now, 0
	}
	p.n++
	return p.n <= most
}

// MaxWarnings is how many warnings the packets of one protocol may cause in ten seconds.
const MaxWarnings = 20

// Warn logs a warning unless there were too many: whoever can send one packet can send thousands.
func (p *RateLimit) Warn(log *slog.Logger, now time.Time, msg string, args ...any) {
	if p.Allow(now, 10*time.Second, MaxWarnings) {
		log.Warn(msg, args...)
	}
}

// TokenBucket allows a burst, then a rate per second. It starts full; a nil or zero one allows
// everything.
type TokenBucket struct {
	Burst, Each float64

	mu   sync.Mutex
	used float64 // of Burst
	last time.Time
}

// Allow takes one, if there is one.
func (b *TokenBucket) Allow(now time.Time) bool {
	if b == nil || b.Burst == 0 {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if since := now.Sub(b.last); since > 0 {
		b.used = max(0, b.used-since.Seconds()*b.Each)
	}
	b.last = now
	if b.used+1 > b.Burst {
		return false
	}
	b.used++
	return true
}

// GiveBack undoes an Allow.
func (b *TokenBucket) GiveBack() {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used = max(0, b.used-1)
}
