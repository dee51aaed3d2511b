package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/lpmos/lpmos/appliance/lab"
)

// awaitLogin waits for the login prompt of the installed system, with the
// hostname it was given.
func (s *labRun) awaitLogin(ctx context.Context, m lab.MachineState) error {
	found, err := s.rack.Client().WaitSerial(ctx, m.Name, m.Name+"-"+m.Firmware+` login:`, 0)
	if err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	s.say(m.Name, "login prompt on its own disk: %s", strings.TrimSpace(found.Text))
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
func (s *labRun) awaitUp(ctx context.Context, mac string) error {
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

// figures prints the timings.
func (s *labRun) figures() {
	err := table(s.out, func(w io.Writer) {
		fmt.Fprintln(w)
		row(w, "machine", "power-on to agent", "approve to installed", "approve to login", "hostname")
		for _, m := range s.machines {
			t, login := s.tasks[m.MAC], s.logins[m.Name]
			if t.Approval == nil || t.CameUp == nil {
				continue
			}
			row(w, m.Name, seconds(s.reports[m.MAC].Sub(s.powered[m.Name])), seconds(t.FinishedAt.Sub(t.Approval.At)),
				seconds(login.At.Sub(t.Approval.At)), t.CameUp.Hostname)
		}
	})
	if err != nil {
		s.say("rack", "cannot print the timings: %v", err)
	}
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.1f s", d.Seconds()) }
