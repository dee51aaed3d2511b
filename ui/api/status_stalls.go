package api

import (
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// stallLifetime is how long a stall lasts without a boot event, as in netboot/event.
const stallLifetime = 24 * time.Hour

// unobservedStalls returns the IDs of the machines and tasks that webhooks were told are stalled, and that have shown no
// progress since. Only the node that saw a boot lists its stall, so that node's restart or outage would otherwise clear it.
func (s *Server) unobservedStalls(p *view.Picture) (ids []string) {
	var keys []string
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, problem := range fleet.ReportedProblems(st) {
			if problem.Summary.Kind == string(types.ProblemStalled) && !problem.Cleared {
				keys = problem.Keys
			}
		}
	})
	for _, key := range keys {
		id, _, _ := strings.Cut(key, "/")
		m, t := p.Machine(id), p.Task(id)
		isUnobserved := false
		if m != nil {
			stall := s.forgottenStall(m.IDs.MACs, m.EveryBoot != nil)
			isUnobserved = stall != nil && !isSetAside(m, stall) && !s.hasBootedSince(m, stall.At)
		} else if t != nil && t.Open() && t.MachineID == "" {
			isUnobserved = s.forgottenStall([]string{t.TargetMAC}, false) != nil
		}
		if isUnobserved {
			ids = append(ids, id)
		}
	}
	return ids
}

// forgottenStall returns nil if every stalled NIC has resumed, or if the stall has expired. The stall has no ID if its own
// event is gone. Its time is that of the last boot attempt, or this node's start if that is later.
func (s *Server) forgottenStall(macs []string, isDiskless bool) *types.Stall {
	started, expired := s.Presenter().Started, s.cfg.Now().Add(-stallLifetime)
	stall := &types.Stall{At: started}
	var open []types.Sighting
	hasResumed := false
	for _, e := range s.events(macs) {
		isRecent := e.At.After(started) // of earlier events, this node has only those that its peers still had
		// A stalled machine repeats its steps, so they prove no progress. But a diskless one may never show more than its script.
		isProgress := e.Step == "goes-on" || isDiskless && e.Step == "script"
		if isProgress {
			open = slices.DeleteFunc(open, func(other types.Sighting) bool { return other.MAC == e.MAC })
			hasResumed = isRecent
		}
		if e.Step == "stalled" {
			open = append(open, e)
			hasResumed = false
		}
		isAttempt := e.Step == "stalled" || e.Stage != "" && e.Stage != "system"
		if isRecent && isAttempt {
			stall.At = e.At
		}
	}
	// A stall expires without an event.
	open = slices.DeleteFunc(open, func(e types.Sighting) bool { return e.At.Before(expired) })
	if len(open) > 0 {
		stall.ID = open[len(open)-1].Stall
	} else if hasResumed || stall.At.Before(expired) {
		return nil
	}
	return stall
}

// isSetAside reports whether a user has decided that the machine need not boot or report.
func isSetAside(m *fleet.Machine, stall *types.Stall) bool {
	mayBeSilence := stall.ID == "" || view.IsMissingReport(stall)
	if mayBeSilence && m.Installed != nil && m.Installed.SilenceAccepted {
		return true
	}
	return m.OutOfService != "" || m.Monitoring.Down == fleet.DownOrdered
}

// hasBootedSince reports whether the machine's agent or its installed OS has run after a time.
func (s *Server) hasBootedSince(m *fleet.Machine, at time.Time) bool {
	if m.ReportedAt.After(at) || s.cfg.Contact.LastContact(m.ID).After(at) {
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
