package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// keepReviewedDisks is for an approval in advance that accepts new contents on a disk. The planner avoids or refuses
// disks with data, so it is asked again as if those disks were still as reviewed. The result has the real contents.
// It is nil unless it is needed, and the rules will accept it.
func (k keeper) keepReviewedDisks(in planning.Input, fresh *wire.Plan, refused error) *wire.Plan {
	s, old := k.before, k.before.machines[in.Machine.ID]
	if s.level < LevelObserved || old == nil || in.Settings.OnlyErases() {
		return nil
	}
	t := s.OpenTask(old)
	if t == nil || !t.InAdvance || t.Approval == nil {
		return nil
	}
	now := *old
	now.Inventory = in.Machine.Inventory
	accepted, _ := s.withAcceptedContents(*in.Approved, t.Approval.AnyContents, &now)
	if refused == nil && len(s.changesSince(accepted, fresh, &now)) == 0 {
		return nil
	}

	erased := diskIDsOf(in.Approved.Disks())
	inventory := *now.Inventory
	inventory.Disks = slices.Clone(inventory.Disks)
	for i, d := range inventory.Disks {
		was, isKnown := pathTo(planning.PlanDisk(d), old.Inventory.Disks)
		if !isKnown || !slices.Contains(erased, d.ID()) || d.Contents.Unreadable != "" {
			continue
		}
		byIdentity := t.Approval.AnyContents.has(d.ID()) && !sharesArrayBeyond(in.Approved, d, &now)
		if byIdentity || old.hasTalosOn(d.ID()) {
			d.Contents = was.Contents
			d.Arrays = was.Arrays
			d.Groups = was.Groups
			d.Seeds = was.Seeds
			inventory.Disks[i] = d
		}
	}
	machine, asReviewed := *in.Machine, in
	machine.Inventory = &inventory
	asReviewed.Machine = &machine
	p, err := k.Planner.Make(asReviewed)
	if err != nil {
		return nil
	}
	kept := carriedOver(&p, in.Machine)
	if kept == nil || erasesKeptDisk(in, kept) || len(s.changesSince(accepted, kept, &now)) > 0 {
		return nil
	}
	return kept
}
