package fleet

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// guards stand between a click and an erased disk, for a task, each machine of a batch and a profile
// alike. The first that refuses gives the reason. A new one applies since the newest level.
var guards = []struct {
	since int
	check func(*State, *candidate) error
}{
	{LevelFirst, hasPlan},
	{LevelFirst, planIsAsShown},
	{LevelFirst, lossIsConfirmed},
	{LevelFirst, identityIsCertain},
	{LevelFirst, notPutAside},
	{LevelConsent, disksAreCounted},
	{LevelConsent, sparesProtectedStorage},
	{LevelConsent, furtherDisksAreKnown},
	{LevelPlans, staticAddressIsFree},
	{LevelHosts, labelAddressesAreFree},
	{LevelHosts, imageIsCurrent},
	{LevelHosts, rolloutCanRestart},
	{LevelHistory, recordedAddressesAreFree},
	{LevelHistory, installerDisksAreIdentified},
}

func (s *State) checkGuards(a *candidate) error {
	for _, guard := range guards {
		if s.level < guard.since {
			continue
		}
		if err := guard.check(s, a); err != nil {
			return err
		}
	}
	return nil
}

func hasPlan(_ *State, a *candidate) error {
	switch {
	case a.consent.Plan != nil:
		return nil
	case a.row != nil:
		return refuse(Precondition, "machine %s has no plan to approve: %s", a.machine.Name, a.problem)
	}
	return refuse(Conflict, "%s has no plan to approve: %s", a.subject, a.problem)
}

func planIsAsShown(_ *State, a *candidate) error {
	shown, now := a.decision.PlanHash, a.consent.PlanHash
	switch {
	case shown == now:
		return nil
	case a.row != nil:
		return PlanChanged(a.machine.Name, nil)
	case shown == "":
		return &Error{Code: Precondition, Field: "plan_hash", Message: "plan_hash is required; use the plan_hash of the task that you reviewed"}
	}
	changed := []string{"the plan is now " + plain.ShortHash(now) + ", but you approved " + plain.ShortHash(shown)}
	if a.formerPlan != nil && a.formerPlan.Hash() == shown {
		changed = PlanChanges(a.formerPlan, a.consent.Plan)
	}
	return &Error{Code: Precondition, Field: "plan_hash", Changed: changed,
		Message: fmt.Sprintf("the plan for %s changed since you reviewed it; review it again", a.subject)}
}

// PlanChanged is the reason why a machine falls out of a batch whose plan is not the reviewed one.
func PlanChanged(machine string, changes []string) error {
	how := ""
	if len(changes) > 0 {
		how = " (" + strings.Join(changes, "; ") + ")"
	}
	return refuse(Precondition, "the plan for machine %s changed since the review%s; review it again", machine, how)
}

// lossIsConfirmed wants a sign that the person knows of the data on the disks: a tick in a batch, and
// otherwise the end of each serial. The proposing node cannot check that, as it may have seen an older plan.
func lossIsConfirmed(_ *State, a *candidate) error {
	plan := a.consent.Plan
	switch {
	case a.row == nil && a.decision.CheckSerial:
		return CheckConfirm(plan, a.decision.ConfirmSerial)
	case a.row != nil && plan.LosesData() && !a.row.HasData:
		return refuse(Precondition, "erasing the data on %s in machine %s was not confirmed (has_data)", disksText(plan), a.machine.Name)
	}
	return nil
}

// identityIsCertain refuses a machine with an ID conflict, whose agent may be on the wrong hardware. A user who reviews
// only this machine and its fresh report sees the conflict, and so is allowed to decide. That does not hold for an
// installer, which starts on whichever machine netboots next.
func identityIsCertain(_ *State, a *candidate) error {
	if a.row == nil && !a.consent.InAdvance && a.profile == "" {
		return nil
	}
	return a.machine.CheckIdentity()
}

// CheckIdentity refuses a machine that has an id conflict.
func (m *Machine) CheckIdentity() error {
	if m.IDConflict == "" {
		return nil
	}
	return refuse(Conflict, "machine %s has an ID conflict; resolve it first: %s", m.Name, DisplayText(m.IDConflict))
}

func notPutAside(s *State, a *candidate) error { return s.erasable(a.machine, "approved for") }

// erasable refuses a machine that people have put aside, or whose volumes are changing. It gets no task either, since it would
// netboot and wait for an approval that nobody can give. m may be nil.
func (s *State) erasable(m *Machine, done string) error {
	switch {
	case m == nil:
		return nil
	case s.level < LevelEvidence:
		return erasableAtLevel11(m, done)
	}
	return s.Activities(m, s.now).Check(ActionApprove)
}

// disksAreCounted keeps the number that was typed for a batch true.
func disksAreCounted(_ *State, a *candidate) error {
	disks := len(a.consent.Plan.Disks())
	if a.row == nil || a.row.diskCount() == disks {
		return nil
	}
	return refuse(Precondition, "the plan for machine %s erases %s, but you confirmed %d; review it again", a.machine.Name, plain.Count(disks, "disk"), a.row.diskCount())
}

// countedDisks is the number that the approval of the plan has to give, or 0 for an install on one disk.
func countedDisks(p *wire.Plan) int {
	if p.Erasure != nil || p.Storage != nil && len(p.AlsoErase) > 0 {
		return len(p.Disks())
	}
	return 0
}

// furtherDisksAreKnown wants that number. A program that knows only plain installs looks at one disk and
// an image, gives no number, and so cannot approve a plan that does more.
func furtherDisksAreKnown(_ *State, a *candidate) error {
	plan, given := a.consent.Plan, a.decision.Disks
	if a.row != nil {
		given = a.row.Disks
	}
	counted := countedDisks(plan)
	if a.profile != "" && len(plan.AlsoErase) > 0 {
		counted = len(plan.Disks())
	}
	if counted == 0 || given == counted {
		return nil
	}
	return refuse(Conflict, "the plan for machine %s erases %s, and the approval must confirm that number in the disks field; approve it in the dashboard or with an up-to-date lpmos",
		a.machine.Name, plain.Count(len(plan.Disks()), "disk"))
}

// sparesProtectedStorage refuses a disk on a storage network that a protected machine has too. Erasing
// or relabelling it from here would get around that machine's protection.
func sparesProtectedStorage(s *State, a *candidate) error {
	for _, disk := range a.consent.Plan.Disks() {
		if other := s.protectedSharer(disk); other != nil {
			return refuse(Conflict, "disk %s on machine %s is shared with protected machine %s; choose another disk", disk, a.machine.Name, other.Name)
		}
	}
	for _, disk := range a.consent.Plan.Relabel {
		if other := s.protectedSharer(disk.PlanDisk); other != nil {
			return refuse(Conflict, "the plan relabels old first-boot data on disk %s in machine %s, but the disk is shared with protected machine %s; detach the disk from %[2]s", disk, a.machine.Name, other.Name)
		}
	}
	return nil
}

// protectedSharer returns a protected machine that has the disk on a storage network, or nil.
func (s *State) protectedSharer(disk wire.PlanDisk) *Machine {
	if disk.WWN == "" || !planning.Networked(wire.Disk{Transport: disk.Transport}) {
		return nil
	}
	same := func(d wire.Disk) bool { return d.WWN == disk.WWN }
	for _, other := range s.Machines() {
		if other.Protected && other.Inventory != nil && slices.ContainsFunc(other.Inventory.Disks, same) {
			return other
		}
	}
	return nil
}

// Confirm returns the serials whose last characters the approver must type because these disks hold
// data, with commas between them. It is "" if all are blank. Disks that are emptied may be dozens and
// are counted as well, so the plan's first disk with data stands for all of those.
func Confirm(p *wire.Plan) string { return strings.Join(disksWithData(p), ",") }

func disksWithData(p *wire.Plan) (serials []string) {
	if p == nil {
		return nil
	}
	for _, d := range p.Disks() {
		if !d.Contents.Blank() && (!d.Emptied || len(serials) == 0) {
			serials = append(serials, d.String())
		}
	}
	return serials
}

// CheckConfirm refuses an approval of the plan without the serials that it asks for, in any order.
func CheckConfirm(p *wire.Plan, typed string) error {
	serials := disksWithData(p)
	answers := []string{strings.TrimSpace(typed)}
	if len(serials) > 1 {
		answers = append(strings.Split(typed, ","), strings.Split(typed, " ")...)
	}
	for _, serial := range serials {
		tail := serial[max(0, len(serial)-confirmChars):]
		confirms := func(answer string) bool {
			answer = strings.TrimSpace(answer)
			return plain.EqualFold(answer, tail) || plain.EqualFold(answer, serial)
		}
		if !slices.ContainsFunc(answers, confirms) {
			return invalid("confirm_serial", "the data on disk %s would be lost; to confirm, set confirm_serial to the last %d characters of its serial number", serial, len(tail))
		}
	}
	return nil
}
