package fleet

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// erasingRequest returns the current record of the machine the command would give an erasing profile,
// or nil.
func erasingRequest(s *State, b Body) *Machine {
	if take, is := b.(TakeBoot); is {
		if m := s.MachineByMAC(take.MAC); m != nil && m.NextBoot != nil && m.NextBoot.Erases && m.NextBoot.ID == take.ID {
			return m
		}
	}
	return nil
}

// checkTaken: an erasing profile given to a machine was approved for that very machine, with these
// disks and contents.
func checkTaken(t *rapid.T, m *Machine) {
	p := m.NextBoot.Plan
	if p.MachineID != m.ID || p.SystemUUID != m.IDs.UUID || p.SystemSerial != m.IDs.Serial {
		t.Fatalf("approved was %s with serial %q, and %+v was given what erases", p.SystemUUID, p.SystemSerial, m.IDs)
	}
	disks := append([]wire.PlanDisk{p.Erase}, p.Untouched...)
	if len(disks) != len(m.Inventory.Disks) {
		t.Fatalf("approved was a machine with %d disks, it has %d", len(disks), len(m.Inventory.Disks))
	}
	for _, d := range m.Inventory.Disks {
		if !slices.ContainsFunc(disks, func(p wire.PlanDisk) bool { return plain.JSON(p) == plain.JSON(planning.PlanDisk(d)) }) {
			t.Fatalf("disk %+v is not of the plan that was approved: %+v", d, disks)
		}
	}
}

// anyMixUp draws commands that confuse two machines sharing a card, one of which is to boot an erasing
// profile.
func anyMixUp(t *rapid.T, r *rig) Body {
	m := r.s.Machine("m1")
	switch rapid.IntRange(0, 8).Draw(t, "kind") {
	case 0:
		if m.WrittenBy == "" && m.NextBoot == nil {
			b := r.askErase("ann")
			b.ID, b.Token = fmt.Sprint("b", r.index), fmt.Sprint("tok", r.index)
			return b
		}
	case 1:
		return ResolveIDConflict{MachineID: "m1", Accept: rapid.Bool().Draw(t, "accept"), Remember: rapid.Bool().Draw(t, "remember")}
	case 2:
		return seen("m2", uuid2, "SER2", mac1)
	case 3:
		return report(fmt.Sprint("boot-", r.index), withDebian(sda()), disk("DISK-B", 500))
	case 4:
		return CancelBoot{MachineID: "m1"}
	case 5, 6:
		return report(fmt.Sprint("boot-", r.index), withDebian(sda()))
	}
	if m.NextBoot != nil {
		return TakeBoot{MAC: mac1, ID: m.NextBoot.ID}
	}
	return report(fmt.Sprint("boot-", r.index), withDebian(sda()))
}

func TestNothingErasesAMachineThatWasNotApproved(t *testing.T) {
	t.Parallel()
	taken := 0
	rapid.Check(t, func(rt *rapid.T) {
		r := reported(t)
		for range 40 {
			b := anyMixUp(rt, r)
			was := erasingRequest(r.s, b)
			if _, err := r.do(b); was != nil && err == nil {
				taken++
				checkTaken(rt, was)
			}
			checkInvariants(rt, r.s)
		}
	})
	if taken == 0 && !testing.Short() { // -short tries too few sequences to be sure of one
		t.Error("no machine was given anything that erases, so this has shown nothing")
	}
}

func checkBoots(t *rapid.T, s *State, m *Machine) {
	if e := m.EveryBoot; e != nil {
		if p := s.Profile(e.Profile); p == nil || p.Erases {
			t.Fatalf("machine %s boots %s every time, and the profile is %+v", m.ID, e.Profile, p)
		}
	}
	n := m.NextBoot
	if n == nil {
		return
	}
	task := s.Task(m.TaskID)
	switch p := s.Profile(n.Profile); {
	case task != nil && task.Open():
		t.Fatalf("machine %s is to boot %s beside open task %s", m.ID, n.Profile, task.ID)
	case p == nil || p.Digest != n.Digest || p.Erases != n.Erases:
		t.Fatalf("machine %s is to boot %+v, and the profile is %+v", m.ID, n, p)
	case n.Erases && m.Protected:
		t.Fatalf("machine %s is protected and to boot %s, which erases", m.ID, n.Profile)
	case n.Erases && (n.Plan == nil || n.Plan.Hash() != n.PlanHash || (n.Approval == nil) == (n.FirstApproval == nil)):
		t.Fatalf("machine %s is to boot %+v", m.ID, n)
	case n.Approval != nil && n.Approval.PlanHash != n.PlanHash:
		t.Fatalf("machine %s is to boot %+v by approval %+v", m.ID, n, n.Approval)
	}
}
