package fleet

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// withPreconditions sometimes adds a version or a Spare. They are drawn at every level, since lower levels ignore them.
func withPreconditions(t *rapid.T, s *State, c Command) Command {
	if current := s.TargetVersion(c.Body); current != "" {
		c.IfVersion = evenly(t, "precondition", "", "", "", current, current, "stale", VersionAbsent, VersionAny)
	}
	if len(s.Machines()) > 0 && rapid.IntRange(0, 7).Draw(t, "spares") == 7 {
		c.Spare = Spare{MachineID: oneOf(t, "spared", s.Machines()...).ID, IfProtected: rapid.Bool().Draw(t, "if protected")}
	}
	return c
}

// unmetPrecondition names what must keep a new command from being applied to the state, or is empty.
func unmetPrecondition(s *State, c Command) string {
	m, current := s.Machine(c.Spare.MachineID), s.TargetVersion(c.Body)
	switch {
	case s.level < LevelHistory || c.Retry:
		return ""
	case m != nil && (m.OutOfService != "" || (m.Protected && c.Spare.IfProtected)):
		return "its Spare"
	case c.IfVersion == "", c.IfVersion == current, c.IfVersion == VersionAny && current != VersionAbsent:
		return ""
	}
	return "its IfVersion"
}

// anyRecordBody puts machines aside and back, so that a Spare has something to spare.
func anyRecordBody(t *rapid.T, r *rig, m *Machine) Body {
	assignment := labelAssignment(m, evenly(t, "address", "10.8.1.1", "10.8.1.2"))
	if evenly(t, "stale record", false, false, false, true) {
		assignment.Assignment.RecordVersion = "stale"
	}
	return evenly[Body](t, "command", PutMachines{[]MachineEdit{assignment}},
		PutMachines{[]MachineEdit{{MachineID: m.ID, OutOfService: new(evenly(t, "out of service", "", "fan"))}}},
		ProtectMachine{MachineID: m.ID, Protected: !m.Protected, By: "ann"},
		RequestAgent{MachineIDs: []string{m.ID}, Withdraw: evenly(t, "withdraw", false, false, true)},
		LeaveAgent{SessionHash: m.SessionHash}, anyBatchBody(t, r), nextOfMachine(r, m))
}

func startWithRack(t *testing.T) *rig {
	r := newRig(t)
	r.must(rackStart()...)
	return r
}

func startWithInstaller(t *testing.T) *rig { return newInstallerRig(t, boundKickstart) }

// anyInstallerStep mostly takes the installer of m1 one step further.
func anyInstallerStep(t *rapid.T, r *rig, m *Machine) Body {
	fresh := fmt.Sprintf("%04d", r.index)
	boot := report("boot-"+fresh, sda(), dataDisk())
	switch task := r.s.OpenTask(m); {
	case evenly(t, "out of order", false, false, false, false, false, true):
		return evenly[Body](t, "command", boot, LeaveAgent{SessionHash: m.SessionHash},
			CancelTask{TaskID: m.TaskID, SpareWriting: rapid.Bool().Draw(t, "spare writing")})
	case task == nil:
		b := installerTask("t" + fresh)
		b.InAdvance = rapid.Bool().Draw(t, "in advance")
		b.Spec.Disk, b.Spec.AlsoDisks = "DISK-A", evenly(t, "also", nil, []string{"DISK-B"})
		b.Spec.Network.NoMTU, b.Spec.Network.NoRoutes = rapid.Bool().Draw(t, "no MTU"), rapid.Bool().Draw(t, "no routes")
		return b
	case task.Undecided() && task.Plan != nil:
		return r.approveErase(task.ID)
	case task.LeavesForInstaller():
		return r.takeInstaller(task.ID)
	case task.InstallerRuns():
		return ReportUp{PhoneToken: task.PhoneToken}
	}
	return boot
}

// startInstalled has an OS on m1, which waits in the agent and has a verified BMC.
func startInstalled(t *testing.T) *rig {
	r := switched(t)
	r.must(create("t1"))
	r.install("t1")
	r.must(ReportUp{PhoneToken: "token-t1"}, reportAsStored(r, r.machine("m1")))
	r.must(NotePower{MachineID: "m1", Seq: r.power().Seq, Reading: PowerReading{State: PowerOn, Verified: true}})
	return r
}

func reportAsStored(r *rig, m *Machine) ReportMachine {
	if m.Inventory == nil {
		return report(fmt.Sprint("boot-", r.index))
	}
	return report(fmt.Sprint("boot-", r.index), m.Inventory.Disks...)
}

func anyBMCJobStep(t *rapid.T, r *rig, m *Machine) Body {
	if evenly(t, "about the job", true, true, true, false) {
		return anyJobBody(t, r, m)
	}
	reading := r.raidNote(m.ID, describedMirror())
	reading.Lost = []hwraid.LostDrive{{Controller: "c", ID: "1", Volume: "v", Bay: "bay 1", Serial: "S1"}}
	if m.RAID != nil && rapid.Bool().Draw(t, "accepts the faults") {
		return AcceptHardware{MachineID: m.ID, Faults: m.RAID.Faults()}
	}
	return evenly[Body](t, "command", reading, reportAsStored(r, m), anyPowerBody(t, r, m.ID),
		PutMachines{[]MachineEdit{{MachineID: m.ID, OutOfService: new(evenly(t, "out of service", "", "fan"))}}})
}

// anyInstalledBody has an installed machine boot and be probed, and its spare take over.
func anyInstalledBody(t *rapid.T, r *rig, m *Machine) Body {
	probe := Presence{MachineID: m.ID, TaskID: installedTask(m), Unanswered: new(rapid.Bool().Draw(t, "unanswered"))}
	spare := rackReport(2, disk("SPARE", 100))
	spare.Inventory.Disks[0].Residue = evenly(t, "residue", "", wire.ResidueFound, wire.ResidueUnknown)
	return evenly[Body](t, "command", reportAsStored(r, m), LeaveAgent{SessionHash: m.SessionHash},
		NotePresence{[]Presence{probe}}, spare, r.replacement(m.ID, "m2"),
		PutMachines{[]MachineEdit{{MachineID: m.ID, Address: new("10.8.0.9/24")}}})
}

func startWithEncryptedOS(t *testing.T) *rig {
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, debian(), encryptingImage())
	w := logWriter{rig: r, write: func(_ Origin, b Body) error {
		_, err := r.do(b)
		return err
	}}
	w.installs(w.newMachine(3), "encrypting")
	return r
}
