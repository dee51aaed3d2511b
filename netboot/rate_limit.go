package netboot

import (
	"log/slog"
	"sync"
	"time"
)

// rateLimit is a fixed-window rate limiter. The zero value is ready.
type rateLimit struct {
	mu    sync.Mutex
	begun time.Time
	n     int
}

// allow counts an event and reports whether the current window is still within the limit.
func (p *rateLimit) allow(now time.Time, span time.Duration, most int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if since := now.Sub(p.begun); since < 0 || since >= span {
		p.begun, p.n = now, 0
	}
	p.n++
	return p.n <= most
}

// maxWarnings is how many warnings the packets of one protocol may cause in ten seconds.
const maxWarnings = 20

// warn logs a warning unless there were too many: whoever can send one packet can send thousands.
func (p *rateLimit) warn(log *slog.Logger, now time.Time, msg string, args ...any) {
	if p.allow(now, 10*time.Second, maxWarnings) {
		log.Warn(msg, args...)
	}
}

// tokenBucket allows a burst, then a rate per second. It starts full; a nil or zero one allows
// everything.
type tokenBucket struct {
	burst, each float64

	mu   sync.Mutex
	used float64 // of burst
	last time.Time
}

// allow takes one, if there is one.
func (b *tokenBucket) allow(now time.Time) bool {
	if b == nil || b.burst == 0 {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if since := now.Sub(b.last); since > 0 {
		b.used = max(0, b.used-since.Seconds()*b.each)
	}
	b.last = now
	if b.used+1 > b.burst {
		return false
	}
	b.used++
	return true
}

// giveBack undoes an allow.
func (b *tokenBucket) giveBack() {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used = max(0, b.used-1)
}
