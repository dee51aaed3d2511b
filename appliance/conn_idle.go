package appliance

import (
	"fmt"
	"net"
	"net/http"
	"time"
)

// watch is told by the server of the machines' door what each connection does.
func (s *connLimits) watch(c net.Conn, state http.ConnState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.idle, c)
	if state == http.StateIdle {
		s.idle[c] = time.Now()
	}
}

// makeRoom closes idle connections while there is no seat. Who asks on one again opens
// another, as HTTP clients have to (RFC 9112, section 9.3.1).
func (s *connLimits) makeRoom() {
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

// shortTime is how long after the last machine was turned away the node still says so.
const shortTime = time.Minute

// shortage is how machines were turned away since that began.
type shortage struct {
	machines    int
	since, last time.Time
}

// turnedAway notes a machine for which there was no seat, and logs the first. The lock is held.
func (s *connLimits) turnedAway(now time.Time) {
	if now.Sub(s.short.last) > shortTime {
		s.short = shortage{since: now}
		s.log.Warn("machines are turned away: every connection that a node may hold is in use; they ask again, and fewer that boot at once, or another node, help", "connections", s.machines.open+s.people.open)
	}
	s.short.machines++
	s.short.last = now
}

// alarm says what the node is short of; empty if it is of nothing.
func (s *connLimits) alarm(now time.Time) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.short.machines == 0 || now.Sub(s.short.last) > shortTime {
		return ""
	}
	return fmt.Sprintf("%d connections of machines were refused since %s, because this node holds as many as it may (%d): they try again, but boot slowly. Start fewer machines at once, or add a node",
		s.short.machines, s.short.since.UTC().Format("15:04:05 MST"), allConns)
}
