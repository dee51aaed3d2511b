package fleet

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// mirrorWith is a mirror of drives S0 and S1.
func mirrorWith(volume, first, second hwraid.Health) hwraid.Storage {
	return hwraid.Storage{Controllers: []hwraid.Controller{{ID: "c", Health: hwraid.Warning,
		Volumes: []hwraid.Volume{{ID: "v", Level: "1", Health: volume, Drives: []string{"0", "1"}}},
		Drives:  []hwraid.Drive{{ID: "0", Bay: "bay 0", Serial: "S0", Health: first}, {ID: "1", Bay: "bay 1", Serial: "S1", Health: second}}}}}
}

func (r *rig) raidNote(id string, storage hwraid.Storage) NoteRAID {
	note := NoteRAID{MachineID: id, Storage: storage}
	if m := r.s.Machine(id); m != nil {
		note.Source = m.RAIDSource()
	}
	return note
}

func anyRAIDBody(t *rapid.T, r *rig, machine string) Body {
	health := rapid.SampledFrom([]hwraid.Health{hwraid.OK, hwraid.Warning, hwraid.Failed})
	note := r.raidNote(machine, mirrorWith(health.Draw(t, "volume"), hwraid.OK, health.Draw(t, "drive")))
	if r.s.level >= LevelEvidence {
		note.Incomplete = evenly(t, "incomplete", false, false, true)
		note.Storage.Controllers[0].ID = evenly(t, "controller", "c", "c", "other")
	}
	return note
}

func raidInLog(r *rig, do func(Body)) {
	do(PutMachines{[]MachineEdit{{NewID: "m197", MACs: []string{nthMAC(197)}}}})
	do(PutBMC{MachineID: "m197", Address: new("10.0.9.197")})
	note := r.raidNote("m197", mirrorWith(hwraid.Degraded, hwraid.OK, hwraid.Failed))
	note.Lost = []hwraid.LostDrive{{Controller: "c", ID: "2", Volume: "v", Bay: "bay 2", Serial: "S2"}}
	do(note)
}

func TestRAIDFaultsAreAcceptedUntilTheyAreRepaired(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	read := func(volume, first, second hwraid.Health) *Machine {
		r.must(r.raidNote("m0", mirrorWith(volume, first, second)))
		return r.machine("m0")
	}
	wantSame(t, "faults of mere warnings", len(read(hwraid.Warning, hwraid.OK, hwraid.Warning).Faults()), 0)

	m := read(hwraid.Degraded, hwraid.OK, hwraid.Failing)
	wantSame(t, "faults", len(m.Faults()), 2)
	wantSame(t, "the drive", m.Faults()[0].RAID, RAIDPart{Controller: "c", ID: "1", Bay: "bay 1", Serial: "S1"})
	r.must(AcceptHardware{MachineID: "m0", Faults: m.Faults()})
	wantSame(t, "unaccepted faults", len(r.machine("m0").UnacceptedFaults()), 0)

	worse := read(hwraid.Degraded, hwraid.OK, hwraid.Failed)
	wantSame(t, "unaccepted faults once the drive has died", len(worse.UnacceptedFaults()), 1)
	wantSame(t, "that is news", worse.RAID.FaultAt.After(m.RAID.FaultAt), true)
	rebuilding := read(hwraid.Degraded, hwraid.OK, hwraid.OK)
	wantSame(t, "a rebuild is news", rebuilding.RAID.FaultAt.After(worse.RAID.FaultAt), false)
	wantSame(t, "accepted faults during the rebuild", len(rebuilding.AcceptedFaults()), 1)

	wantSame(t, "accepted faults after the repair", len(read(hwraid.OK, hwraid.OK, hwraid.OK).AcceptedFaults()), 0)
	wantSame(t, "unaccepted faults after a relapse", len(read(hwraid.Degraded, hwraid.OK, hwraid.Failing).UnacceptedFaults()), 2)
}

func TestARAIDReadingBelongsToOneBMCAtAnyAddress(t *testing.T) {
	t.Parallel()
	r := withVerifiedBMC(t)
	identifies := func(serial string) {
		r.must(NotePower{MachineID: "m1", Seq: r.power().Seq, Reading: PowerReading{State: PowerOn}, Identity: &BMCIdentity{Serials: []string{serial}}})
	}
	identifies("FIRST")
	note := r.raidNote("m1", mirrorWith(hwraid.Degraded, hwraid.OK, hwraid.Failed))
	r.must(note)
	for _, address := range []string{"10.0.9.77", "", "10.0.9.78"} {
		r.must(PutBMC{MachineID: "m1", Address: &address})
		r.refused(Conflict, note)
		wantSame(t, "faults at the address "+address, len(r.machine("m1").Faults()), 2)
		wantSame(t, "the drives count as unread", r.machine("m1").RAID.UnreadSince.IsZero(), false)
	}
	identifies("FIRST")
	wantSame(t, "faults once the BMC is found again", len(r.machine("m1").Faults()), 2)
	identifies("OTHER")
	wantSame(t, "the reading of another BMC is kept", r.machine("m1").RAID != nil, false)
}
