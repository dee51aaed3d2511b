package fleet

import (
	"cmp"
	"slices"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// keeper lets an approved plan stay when a newer planner or a new reading would choose otherwise. It runs before
// the log, so it decides nothing about the approval: the rules compare its plan with the approved one like any other.
type keeper struct {
	Planner
	before *State // as it is before the command
}

func (k keeper) Check(in planning.Input) error {
	in.Settings = k.before.WithServedValues(in.Settings, in.Machine)
	return k.Planner.Check(k.withReadAnswers(in))
}

func (k keeper) Make(in planning.Input) (wire.Plan, error) {
	in = k.withReadAnswers(in)
	if in.Settings.Profile != "" {
		return k.planInstaller(in)
	}
	// An approved task is planned again when its agent reports, and by then the boot has worked.
	if !in.Advice.AgentWaits && !in.Advice.Relayed && in.Approved == nil {
		if err := k.before.checkNetbootOverIPv6(k.machineOf(in)); err != nil {
			return wire.Plan{}, err
		}
	}
	return k.makeOrKeep(in)
}

func (k keeper) makeOrKeep(in planning.Input) (wire.Plan, error) {
	in.Settings = k.before.WithServedValues(in.Settings, in.Machine)
	fresh, err := k.Planner.Make(in)
	if in.Approved == nil || err == nil && fresh.Hash() == in.Approved.Hash() {
		return fresh, err
	}
	if err == nil && k.leavesKnownData(in, &fresh) {
		return fresh, nil
	}
	if kept := k.keepReviewedDisks(in, &fresh, err); kept != nil {
		return *kept, nil
	}
	if kept := k.keepForNewerAgent(in); kept != nil {
		return *kept, nil
	}
	if kept := k.keep(in, &fresh, err); kept != nil {
		return *kept, nil
	}
	return fresh, err
}

// leavesKnownData reports whether the approved plan skips the clear of a blank disk that has turned out to be used.
func (k keeper) leavesKnownData(in planning.Input, fresh *wire.Plan) bool {
	return slices.ContainsFunc(in.Machine.Inventory.Disks, func(d wire.Disk) bool {
		isSkipped := slices.Contains(fresh.Cleared(), d.ID()) && !slices.Contains(in.Approved.Cleared(), d.ID())
		isUsed := d.Residue == wire.ResidueFound || k.before.historyOf(d.ID(), in.Machine.MACs).HeldData
		return isSkipped && d.Contents.Blank() && isUsed
	})
}

// keep returns the approved plan for the machine as it is now, or nil if the machine has changed in a way that
// matters. That is so if the planner answers otherwise than for the machine as it was before the command.
func (k keeper) keep(in planning.Input, fresh *wire.Plan, refused error) *wire.Plan {
	old, approved := k.before.machines[in.Machine.ID], in.Approved
	if old == nil || old.Inventory == nil || !isForSameSystem(approved, in) {
		return nil
	}
	kept := carriedOver(approved, in.Machine)
	if kept == nil {
		return nil
	}
	earlier := in
	earlier.Machine = old.ForPlanner()
	// A disk that now needs a clear is a change. One that no longer needs it is none: the approved clear does no harm.
	earlier.Advice.NeedNoClear = slices.Concat(in.Advice.NeedNoClear, k.before.disksNeedingNoClear(old))
	if quirks.Current().SameHardware(old.Inventory, in.Machine.Inventory) {
		// The reports may have been classified with different lists, which is no change of the machine.
		earlier.Machine.InventoryHash = in.Machine.InventoryHash
		earlier.Machine.UUID = in.Machine.UUID
		earlier.Machine.Serial = in.Machine.Serial
		earlier.Machine.MACs = in.Machine.MACs
	}
	was, wasRefused := k.Planner.Make(earlier)
	if refused != nil || wasRefused != nil {
		// A refusal does not say what the other disks mean for the plan, so they have to be as they were.
		sameDisks := plain.JSON(wire.WithoutNames(kept.Untouched)) == plain.JSON(wire.WithoutNames(approved.Untouched))
		if refused == nil || wasRefused == nil || !sameDisks || plain.JSON(refusalIn(refused)) != plain.JSON(refusalIn(wasRefused)) {
			return nil
		}
		return kept
	}
	now := *old
	now.Inventory = in.Machine.Inventory
	if was.Hash() == approved.Hash() || was.Hash() != fresh.Hash() && len(k.before.changesSince(was, fresh, &now)) > 0 {
		return nil
	}
	return kept
}

// isForSameSystem reports whether the plan still has the image and the name that are asked for.
func isForSameSystem(p *wire.Plan, in planning.Input) bool {
	return in.Image == nil || p.Image.Digest == in.Image.Digest && p.FirstBoot.Hostname == cmp.Or(in.Hostname, in.Machine.Name)
}

// carriedOver returns the plan's choice with the machine's ids and disks as they are now. It is nil if a disk that
// it writes to is gone.
func carriedOver(approved *wire.Plan, m *planning.Machine) *wire.Plan {
	p := *approved
	p.SystemUUID, p.SystemSerial, p.MACs, p.InventoryHash = m.UUID, m.Serial, m.MACs, m.InventoryHash
	p.Relabel, p.Untouched = nil, []wire.PlanDisk{}
	named := map[wire.DiskID]bool{}
	find := func(was wire.PlanDisk) (wire.Disk, bool) {
		named[was.DiskID] = true
		return pathTo(was, m.Inventory.Disks)
	}
	erased := approved.Disks()
	for i, was := range erased {
		d, isThere := find(was)
		if !isThere {
			return nil
		}
		erased[i] = planning.PlanDisk(d)
		erased[i].Emptied, erased[i].Command, erased[i].Fallback = was.Emptied, was.Command, was.Fallback
	}
	p.Erase, p.AlsoErase = erased[0], erased[1:]
	for _, was := range approved.Relabel {
		d, isThere := find(was.PlanDisk)
		if !isThere {
			return nil
		}
		p.Relabel = append(p.Relabel, wire.SeedDisk{PlanDisk: planning.PlanDisk(d), Seeds: planning.SeedsOf(d)})
	}
	for _, was := range approved.Untouched {
		if d, isThere := find(was); isThere {
			p.Untouched = append(p.Untouched, planning.PlanDisk(d))
		}
	}
	for _, d := range m.Inventory.Disks {
		if !named[d.ID()] {
			p.Untouched = append(p.Untouched, planning.PlanDisk(d))
		}
	}
	return &p
}

// pathTo finds a plan's disk. Of several paths to it, one that shows the same contents is best, and one that
// cannot be read is worst.
func pathTo(planned wire.PlanDisk, disks []wire.Disk) (path wire.Disk, isThere bool) {
	for _, d := range disks {
		switch {
		case d.ID() != planned.DiskID:
		case plain.JSON(d.Contents) == plain.JSON(planned.Contents):
			return d, true
		case !isThere || path.Contents.Unreadable != "":
			path, isThere = d, true
		}
	}
	return path, isThere
}
