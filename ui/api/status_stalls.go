package api

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// stallLifetime is how long a stall lasts without a boot event, as in netboot/event.
const stallLifetime = 24 * time.Hour

// reportedStalls are the stalls that webhooks know as open. Only the node that saw a boot lists its stall, so that node's
// restart or outage would otherwise end it.
type reportedStalls struct {
	ids    map[string]bool // of machines and tasks
	sentAt time.Time
}

func (s *Server) reportedStalls() (reported reportedStalls) {
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, problem := range fleet.ReportedProblems(st) {
			if problem.Summary.Kind != string(types.ProblemStalled) || problem.Cleared {
				continue
			}
			reported = reportedStalls{ids: map[string]bool{}, sentAt: problem.SentAt}
			for _, key := range problem.Keys {
				id, _, _ := strings.Cut(key, "/")
				reported.ids[id] = true
			}
		}
	})
	return reported
}

// stallMemory is a view.StallMemory for one moment.
type stallMemory struct {
	server   *Server
	reported func() reportedStalls
}

func (s *Server) stallMemory() stallMemory { return stallMemory{s, sync.OnceValue(s.reportedStalls)} }

func (r stallMemory) OfMachine(m *fleet.Machine) *types.Stall {
	if !r.reported().ids[m.ID] {
		return nil
	}
	stall := r.server.forgottenStall(m.IDs.MACs)
	if stall == nil || isSetAside(m, stall) || r.server.hasBootedSince(m, stall.At, r.reported().sentAt) {
		return nil
	}
	return r.described(stall)
}

func (r stallMemory) OfTask(t *fleet.Task) *types.Stall {
	if !r.reported().ids[t.ID] {
		return nil
	}
	return r.described(r.server.forgottenStall([]string{t.TargetMAC}))
}

// described fills in a stall whose own event is gone. The stall may be nil.
func (r stallMemory) described(stall *types.Stall) *types.Stall {
	if stall != nil && stall.ID == "" {
		stall.ID, stall.Since = "no-progress", r.reported().sentAt
		stall.Text = "was reported as stalled, and has shown no progress since"
		stall.Hint = "reboot the machine; if it stalls again, LPMOS shows why"
	}
	return stall
}

// forgottenStall returns nil if every stalled NIC has resumed, or if the stall has expired. The stall has no ID if its own
// event is gone. Its time is that of the last boot attempt, or this node's start if that is later.
func (s *Server) forgottenStall(macs []string) *types.Stall {
	started, now := s.started, s.cfg.Now()
	stall := &types.Stall{At: started}
	var open []types.Sighting
	lastAttempt := map[string]time.Time{} // by MAC
	dropExpired := func(at time.Time) {   // no event tells that a stall has expired
		open = slices.DeleteFunc(open, func(e types.Sighting) bool { return at.Sub(lastAttempt[e.MAC]) > stallLifetime })
	}
	hasResumed := false
	for _, e := range s.events(macs) {
		dropExpired(e.At)
		isRecent := e.At.After(started) // of earlier events, this node has only those that its peers still had
		switch {
		case e.Step == "stalled":
			open = append(open, e)
			hasResumed = false
		case e.Step == "goes-on", e.BootsProfile: // a stalled machine repeats the other steps, so they prove no progress
			open = slices.DeleteFunc(open, func(other types.Sighting) bool { return other.MAC == e.MAC })
			hasResumed = isRecent
		}
		if isBootAttempt(e) {
			lastAttempt[e.MAC] = e.At
			if isRecent {
				stall.At = e.At
			}
		}
	}
	dropExpired(now)
	if len(open) > 0 {
		last := open[len(open)-1]
		stall.ID, stall.Text, stall.Hint, stall.Since, stall.Node = last.Stall, last.Text, last.Hint, last.At, last.Node
	} else if hasResumed || now.Sub(stall.At) > stallLifetime {
		return nil
	}
	return stall
}

// isBootAttempt excludes the DHCP requests of an OS, which go on as long as it runs.
func isBootAttempt(e types.Sighting) bool {
	isFromFirmware := e.Stage != "" && e.Stage != "system"
	return isFromFirmware || e.Step == "stalled"
}

// isSetAside reports whether a user has decided that the machine need not boot or report.
func isSetAside(m *fleet.Machine, stall *types.Stall) bool {
	mayBeSilence := stall.ID == "" || view.IsMissingReport(stall)
	if mayBeSilence && m.Installed != nil && m.Installed.SilenceAccepted {
		return true
	}
	return m.OutOfService != "" || m.Monitoring.Down == fleet.DownOrdered
}

// hasBootedSince reports whether the machine's agent or its installed OS has run since a stall, which webhooks last
// knew as open at reportedAt. If the clock was set back before this node started, stalledAt is earlier than what the log
// has of the time before the stall. Contacts are in memory, so they are never that old.
func (s *Server) hasBootedSince(m *fleet.Machine, stalledAt, reportedAt time.Time) bool {
	at := stalledAt
	if reportedAt.After(at) {
		at = reportedAt
	}
	if m.ReportedAt.After(at) || s.cfg.Contact.LastContact(m.ID).After(stalledAt) {
		return true
	}
	if m.LastBoot != nil && m.LastBoot.CameUp != nil && m.LastBoot.CameUp.At.After(at) {
		return true
	}
	if !view.HasInstalledOS(m) || m.Installed.CameUp.IsZero() {
		return false
	}
	answersARP := m.Installed.Address != "" && m.Installed.UnseenSince.IsZero()
	isResponding := answersARP && m.Monitoring.BootedAt.IsZero() && m.Monitoring.Down == ""
	return isResponding || m.Installed.CameUp.After(at)
}
