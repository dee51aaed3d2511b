package api

import (
	"fmt"
	"net/http"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// ShownPower is the part of a request that repeats what a review has shown about the power.
type ShownPower struct {
	Power     fleet.PowerChange `json:"power,omitempty" enum:"none,power_on,restart" doc:"The review's start.how if that is power_on or restart, and otherwise none. LPMOS does no more than this. If absent, what a review would show now"`
	Shutdowns *int              `json:"shutdowns,omitempty" minimum:"0" doc:"How many running machines this shuts down. It is checked if given, and the policy may demand it"`
}

// ApprovedInstall is an approval that a start of the machine would carry out.
type ApprovedInstall struct {
	TaskID   string           `json:"task_id,omitempty" doc:"Absent for a profile"`
	Disks    []string         `json:"disks" doc:"Those that would be erased, by serial or else WWN"`
	PlanHash string           `json:"plan_hash"`
	Until    time.Time        `json:"until,omitzero" doc:"Absent for an erase that has begun, whose approval does not expire"`
	Erase    wire.EraseMethod `json:"erase,omitempty" doc:"The method, if it installs nothing and only erases"`
}

// approvedInstall is nil unless starting the machine erases something. t is its latest task.
func approvedInstall(m *fleet.Machine, t *fleet.Task, now time.Time) *ApprovedInstall {
	c := m.ApprovedErase(t, now)
	if c == nil {
		return nil
	}
	v := &ApprovedInstall{Disks: c.Plan.DiskNames(), PlanHash: c.PlanHash, Until: c.Approval.ExpiresAt}
	if m.NextBoot == nil {
		v.TaskID, v.Erase = t.ID, t.Spec.Erase
	}
	if t.IsErasing() {
		v.Until = time.Time{}
	}
	return v
}

// Change is what a request sends back as power. s may be nil.
func (s *Start) Change() fleet.PowerChange {
	if s == nil || s.How == StartByHand {
		return fleet.ChangeNone
	}
	return fleet.PowerChange(s.How)
}

// IsUnverified reports whether the start could reach another machine. s may be nil.
func (s *Start) IsUnverified() bool { return s != nil && s.Unverified }

// allowedPower returns what a request lets LPMOS do to a machine, which may be nil. restart says whether
// one is asked for.
func (s *Server) allowedPower(shown fleet.PowerChange, m *fleet.Machine, restart bool) fleet.PowerChange {
	if shown == "" { // from a program that was written before reviews were sent back
		shown = fleet.ChangePowerOn
		if s.startOf(m, restart).Change() == fleet.ChangeRestart {
			shown = fleet.ChangeRestart
		}
	}
	if shown == fleet.ChangeRestart && !restart {
		return fleet.ChangePowerOn
	}
	return shown
}

// confirmedPower is allowedPower for a request about one machine, whose shutdown has to be counted.
func (s *Server) confirmedPower(shown ShownPower, m *fleet.Machine, restart bool) (fleet.PowerChange, error) {
	change := s.allowedPower(shown.Power, m, restart)
	var n shutdownCount
	if change == fleet.ChangeRestart {
		n.add(m)
	}
	return change, s.checkShutdowns(n, shown.Shutdowns)
}

// shutdownCount is how many machines a request shuts down.
type shutdownCount struct {
	machines   int
	unverified *fleet.Machine // one of them whose BMC may be another machine's
}

// add counts a machine, which may be nil if it is gone.
func (n *shutdownCount) add(m *fleet.Machine) {
	n.machines++
	if n.unverified == nil && m != nil && m.BMCUnverified() {
		n.unverified = m
	}
}

// checkShutdowns compares the number of machines that a request shuts down with the one that it gives.
func (s *Server) checkShutdowns(n shutdownCount, given *int) error {
	var demanded bool
	s.cfg.Cluster.View(func(st *fleet.State) { demanded = st.Policy().ConfirmShutdowns })
	unchanged := "nothing was changed: this shuts down " + plain.Count(n.machines, "machine")
	switch {
	case given != nil && *given != n.machines:
		return NewProblem(http.StatusPreconditionFailed, fmt.Sprintf("%s, and you confirmed %d; review it again", unchanged, *given))
	case given == nil && demanded && n.machines > 0:
		return NewProblem(http.StatusPreconditionRequired, unchanged+", and the policy demands that number as shutdowns")
	case given == nil && n.unverified != nil:
		return NewProblem(http.StatusPreconditionRequired, fmt.Sprintf("%s; give that number as shutdowns, because for %s, %s", unchanged, n.unverified.Name, unverifiedText(n.unverified)))
	}
	return nil
}
