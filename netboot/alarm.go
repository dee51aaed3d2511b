package netboot

import (
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/plain/service"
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

// reports returns the alarm while it is active.
func (a *alarm) reports(cause string, now time.Time) []service.Report {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.last.IsZero() || now.Sub(a.last) >= alarmLasts {
		return nil
	}
	return []service.Report{service.NetbootAlarm(cause, a.text)}
}
