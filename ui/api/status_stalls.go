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
// progress since. Only the node that saw a boot knows of its stall, so a restart or a new leader would otherwise clear it.
func (s *Server) unobservedStalls(p *view.Picture) (ids []string) {
	var reported fleet.ReportedProblem
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, problem := range fleet.ReportedProblems(st) {
			if problem.Summary.Kind == string(types.ProblemStalled) {
				reported = *problem
			}
		}
	})
	if reported.Cleared || s.cfg.Now().Sub(reported.SentAt) > stallLifetime {
		return nil
	}
	for _, key := range reported.Keys {
		id, _, _ := strings.Cut(key, "/")
		var macs []string
		m, t := p.Machine(id), p.Task(id)
		switch {
		case m != nil && !isSetAside(m) && !s.hasBootedSince(m, reported.SentAt):
			macs = m.IDs.MACs
		case t != nil && t.Open() && t.MachineID == "":
			macs = []string{t.TargetMAC}
		default:
			continue
		}
		hasEvents := func(mac string) bool { return len(s.cfg.Sightings.Of(mac)) > 0 }
		if !slices.ContainsFunc(macs, hasEvents) {
			ids = append(ids, id)
		}
	}
	return ids
}

// isSetAside reports whether a user has decided that the machine need not boot or report.
func isSetAside(m *fleet.Machine) bool {
	if m.Installed != nil && m.Installed.SilenceAccepted {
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
	isResponding := m.Installed.UnseenSince.IsZero() && m.Monitoring.BootedAt.IsZero() && m.Monitoring.Down == ""
	return isResponding || m.Installed.CameUp.After(at)
}
