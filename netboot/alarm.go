package netboot

import (
	"sync"
	"time"
)

// alarm is a message that stays active while its cause keeps recurring.
type alarm struct {
	mu     sync.Mutex
	text   string
	last   time.Time
	logged time.Time
}

// raise records an occurrence and reports whether it is time to log it again.
func (a *alarm) raise(text string, now time.Time) (log bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.text, a.last = text, now
	if log = a.logged.IsZero() || now.Sub(a.logged) >= alarmLasts; log {
		a.logged = now
	}
	return log
}

// texts returns the message while the alarm is active.
func (a *alarm) texts(now time.Time) []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.last.IsZero() || now.Sub(a.last) >= alarmLasts {
		return nil
	}
	return []string{a.text}
}
