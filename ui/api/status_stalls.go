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
			stall := s.forgottenStall(m.IDs.MACs)
			isUnobserved = stall != nil && !isSetAside(m, stall) && !s.hasBootedSince(m, stall.At)
		} else if t != nil && t.Open() && t.MachineID == "" {
			isUnobserved = s.forgottenStall([]string{t.TargetMAC}) != nil
		}
		if isUnobserved {
			ids = append(ids, id)
		}
	}
	return ids
}

// forgottenStall returns the stall that the boot events of these MACs end with, unless it has expired.
func (s *Server) forgottenStall(macs []string) *types.Stall {
	stall := lastStall(s.events(macs), s.Presenter().Started)
	if stall == nil || s.cfg.Now().Sub(stall.At) > stallLifetime {
		return nil
	}
	return stall
}

// lastStall returns nil if every stalled NIC has resumed. Other events prove no progress, because a stalled machine repeats
// them. The stall has no ID if a restart or newer events have removed its own. Its time is that of the last boot attempt,
// or this node's start if that is later.
func lastStall(events []types.Sighting, started time.Time) *types.Stall {
	var open []types.Sighting
	hasResumed := false
	stall := &types.Stall{At: started}
	for _, e := range events {
		isSameNIC := func(other types.Sighting) bool { return other.MAC == e.MAC }
		isRecent := e.At.After(started) // of earlier events, this node has only those that its peers still had
		switch e.Step {
		case "stalled":
			open = append(open, e)
		case "goes-on":
			open = slices.DeleteFunc(open, isSameNIC)
			hasResumed = isRecent
		}
		isFromFirmware := e.Stage != "" && e.Stage != "system"
		if isRecent && (isFromFirmware || e.Step == "stalled") {
			stall.At = e.At
		}
	}
	if len(open) > 0 {
		stall.ID = open[len(open)-1].Stall
	} else if hasResumed {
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
	if !view.HasInstalledOS(m) || m.Installed.CameUp.IsZero() {
		return false
	}
	answersARP := m.Installed.Address != "" && m.Installed.UnseenSince.IsZero()
	isResponding := answersARP && m.Monitoring.BootedAt.IsZero() && m.Monitoring.Down == ""
	return isResponding || m.Installed.CameUp.After(at)
}
