package scenario

import (
	"context"
	"strings"
	"time"

	"github.com/lpmos/lpmos/appliance/lab"
)

// awaitLogin waits for the login prompt of the installed system, with the
// hostname it was given.
func (s *run) awaitLogin(ctx context.Context, m lab.MachineState) error {
	found, err := waitForPrompt(ctx, s.rack.Client(), m.Name, m.Name+"-"+m.Firmware, 0)
	if err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	s.say(m.Name, "booted from the local disk to a login prompt: %s", strings.TrimSpace(found.Text))
	if err := s.awaitUp(ctx, m.MAC); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.logins[m.Name] = found
	if len(s.logins) == len(s.machines) {
		return errUp
	}
	return nil
}

// awaitUp waits until the node has heard from the installed system.
func (s *run) awaitUp(ctx context.Context, mac string) error {
	for {
		s.mu.Lock()
		t := s.tasks[mac]
		s.mu.Unlock()
		if t.CameUp != nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// Timing is how long one machine took.
type Timing struct {
	Machine, Hostname  string
	PowerOnToAgent     time.Duration
	ApproveToInstalled time.Duration
	ApproveToLogin     time.Duration
}

// timings has an entry for each machine that came up.
func (s *run) timings() []Timing {
	var all []Timing
	for _, m := range s.machines {
		t, login := s.tasks[m.MAC], s.logins[m.Name]
		if t.Approval == nil || t.CameUp == nil {
			continue
		}
		all = append(all, Timing{
			Machine:            m.Name,
			Hostname:           t.CameUp.Hostname,
			PowerOnToAgent:     s.reports[m.MAC].Sub(s.powered[m.Name]),
			ApproveToInstalled: t.FinishedAt.Sub(t.Approval.At),
			ApproveToLogin:     login.At.Sub(t.Approval.At),
		})
	}
	return all
}
