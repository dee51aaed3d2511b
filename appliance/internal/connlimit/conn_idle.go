package connlimit

import (
	"fmt"
	"net"
	"net/http"
	"time"
)

// Watch is the boot ports' ConnState hook. Firmware, iPXE and the agent each leave connections idle: a
// thousand machines booting at once would use up the limit for minutes.
func (s *Limits) Watch(c net.Conn, state http.ConnState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.idle, c)
	if state == http.StateIdle {
		s.idle[c] = time.Now()
	}
}

// makeRoom closes idle connections, oldest first, while the limit is reached. HTTP clients reconnect
// when they need to (RFC 9112, section 9.3.1).
func (s *Limits) makeRoom() {
	for {
		s.mu.Lock()
		var c net.Conn
		if s.full(&s.machines) {
			var oldest time.Time
			for idle, since := range s.idle {
				if c == nil || since.Before(oldest) {
					c, oldest = idle, since
				}
			}
		}
		if c != nil {
			delete(s.idle, c)
			s.events["http.idle.closed"]++
		}
		s.mu.Unlock()
		if c == nil {
			return
		}
		c.Close()
	}
}

// shortTime is how long the alarm lasts after the last refused machine.
const shortTime = time.Minute

// shortage counts the machines refused since the limit was reached.
type shortage struct {
	machines    int
	since, last time.Time
}

// turnedAway notes a refused machine, and logs the first. The lock is held.
func (s *Limits) turnedAway(now time.Time) {
	if now.Sub(s.short.last) > shortTime {
		s.short = shortage{since: now}
		s.log.Warn("connection limit reached; refused machines will retry. Boot fewer machines at a time, or add a node", "connections", s.machines.open+s.people.open)
	}
	s.short.machines++
	s.short.last = now
}

// Alarm describes recently refused machines; empty if there are none.
func (s *Limits) Alarm(now time.Time) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.short.machines == 0 || now.Sub(s.short.last) > shortTime {
		return ""
	}
	return fmt.Sprintf("%d connections from machines were refused since %s because this node reached its connection limit (%d). The machines will retry, but boot more slowly. Boot fewer machines at a time, or add a node",
		s.short.machines, s.short.since.UTC().Format("15:04:05 MST"), allConns)
}
