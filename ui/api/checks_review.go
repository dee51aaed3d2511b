package api

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/checkup"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

// What a review says about hardware is worked out whenever it is read, and is no part of the plan. So it
// follows the readings, and the plan's hash does not.

// hardwareWarnings name what is bad, the cables that do not fit the settings, and what is not as expected.
// m may be nil. Call it outside Cluster.View.
func (e expectations) hardwareWarnings(m *fleet.Machine, set fleet.Settings) []string {
	if m == nil {
		return nil
	}
	warnings := checkup.Faults(m)
	if m.Readings != nil {
		for _, bond := range bondsOf(m, set) {
			warnings = append(warnings, bond.Misfits(m)...)
		}
	}
	unmet := e.unmetBy(m)
	if len(unmet) > 0 && !set.OnlyErases() && !isAccepted(m, unmet) {
		return append(warnings, unexpectedText(m, unmet))
	}
	return append(warnings, unmet...)
}

func bondsOf(m *fleet.Machine, set fleet.Settings) []checkup.Bond {
	bonds := checkup.BondsOf(planner.LinksOn(set.Network, m.ForPlanner()))
	if !strings.Contains(set.NetworkConfig, "bond") {
		return bonds
	}
	for _, b := range cloudinit.Bonds(set.NetworkConfig) {
		bonds = append(bonds, checkup.Bond(b))
	}
	return bonds
}

func isAccepted(m *fleet.Machine, unmet []string) bool {
	return !slices.ContainsFunc(unmet, func(one string) bool { return !slices.Contains(m.AcceptedShortfalls(), one) })
}

func unexpectedText(m *fleet.Machine, unmet []string) string {
	return strings.Join(unmet, "; ") + "; nothing is installed on it until somebody accepts that on its page, or with: lpmos machine accept " + m.Name
}

// refuse keeps an install from being approved for a machine that is not as expected. Such a machine can
// still be erased. m may be nil.
func (e expectations) refuse(m *fleet.Machine, set fleet.Settings) error {
	if m == nil || set.OnlyErases() {
		return nil
	}
	unmet := e.unmetBy(m)
	if isAccepted(m, unmet) {
		return nil
	}
	return types.NewProblem(http.StatusConflict, "machine "+m.Name+" is not as expected: "+unexpectedText(m, unmet))
}

// refuseUnexpected is refuse for a decision on a task.
func (s *Server) refuseUnexpected(in *decideIn) error {
	t, m := s.findTask(in.ID, in.Body.Restart)
	if t == nil || !in.Body.Approved {
		return nil
	}
	return s.expectations().refuse(m, t.Spec.Settings)
}

// checkHardware leaves out the machines of a batch that are not as expected, and warns of the others. One that
// has to report again first stays, since it may have been mended.
func (s *Server) checkHardware(d *batchDraft) {
	expected := s.expectations()
	for _, row := range d.rows {
		if row.err != nil {
			continue
		}
		if row.task.PlanHash != "" {
			row.err = expected.refuse(row.machine, row.task.Spec.Settings)
		}
		row.warnings = append(row.warnings, expected.hardwareWarnings(row.machine, row.task.Spec.Settings)...)
	}
}

// readingsTime is how long after its report an agent has sent its first readings, unless a disk hangs.
const readingsTime = 5 * time.Second

// readingsAreDue reports whether the machine has only just reported, and its readings are about to follow.
func readingsAreDue(m *fleet.Machine, now time.Time) bool {
	arrived := m.Readings != nil && !m.Readings.At.Before(m.ReportedAt)
	return m.KnowsChecks() && m.RunsAgent() && !arrived && now.Sub(m.ReportedAt) < readingsTime
}
