package fleet

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// Fault is one sign that a part of a machine is bad. Package checkup words it.
type Fault struct {
	Kind   FaultKind   `json:"kind"`
	Disk   wire.DiskID `json:"disk,omitzero"`
	Card   string      `json:"card,omitempty"` // a MAC
	RAID   RAIDPart    `json:"raid,omitzero"`
	Reason string      `json:"reason,omitempty"` // as the agent gave it, or an hwraid.Health
	At     time.Time   `json:"at,omitzero"`      // of a failed write
}

// FaultKind is the part, and how its fault is known.
type FaultKind string

// The kinds. Their names are stored.
const (
	FaultDiskLost      FaultKind = "disk_lost" // by an array of the installed system
	FaultDiskReading   FaultKind = "disk_reading"
	FaultDiskTest      FaultKind = "disk_test"
	FaultDiskWrite     FaultKind = "disk_write"
	FaultMemoryReading FaultKind = "memory_reading"
	FaultMemoryTest    FaultKind = "memory_test"
	FaultCardLink      FaultKind = "card_link"
	FaultNodeLink      FaultKind = "node_link"
	FaultRAIDDrive     FaultKind = "raid_drive"
	FaultRAIDVolume    FaultKind = "raid_volume"
	FaultBMC           FaultKind = "bmc" // it calls the machine's health Critical

	FaultRAIDController FaultKind = "raid_controller" // needs LevelEvidence
)

func (f Fault) samePart(other Fault) bool {
	sameRAIDPart := f.RAID.Controller == other.RAID.Controller && f.RAID.ID == other.RAID.ID
	return f.Kind == other.Kind && f.Disk == other.Disk && f.Card == other.Card && sameRAIDPart
}

func (f Fault) equal(other Fault) bool {
	return f.samePart(other) && f.Reason == other.Reason && f.At.Equal(other.At) && f.RAID.Serial == other.RAID.Serial
}

// Faults returns all that is known to be bad in the parts that the machine has now, part by part.
// Tasks store it, so a change needs a new level.
func (m *Machine) Faults() []Fault {
	var faults []Fault
	// Once the agent has seen the machine again, its readings know better than the arrays.
	if st := m.Storage(); st != nil && !m.ReportedAt.After(st.ChangedAt) {
		for _, lost := range st.Lost() {
			faults = append(faults, Fault{Kind: FaultDiskLost, Disk: lost.Disk})
		}
	}
	faults = append(faults, m.RAID.Faults()...)
	faults = append(faults, m.graded(wire.GradeBad)...)
	if m.Power.Critical {
		faults = append(faults, Fault{Kind: FaultBMC})
	}
	return faults
}

// graded returns what the machine's agents have given that grade.
func (m *Machine) graded(grade wire.Grade) (found []Fault) {
	if m.Inventory == nil {
		return nil
	}
	var read wire.Readings
	if m.Readings != nil {
		read = m.Readings.Readings
	}
	var tested wire.CheckResult
	if m.Checked != nil {
		tested = m.Checked.CheckResult
	}
	add := func(f Fault) {
		if !slices.ContainsFunc(found, f.samePart) { // there may be several paths to a disk
			found = append(found, f)
		}
	}
	// Every count of the fleet comes here, and most machines have no bad disk to look for.
	var disks []wire.Disk
	if len(m.FailedDisks) > 0 || slices.ContainsFunc(read.Disks, func(h wire.DiskHealth) bool { return h.Grade == grade }) ||
		slices.ContainsFunc(tested.Disks, func(t wire.DiskTrial) bool { return t.Grade == grade }) {
		disks = m.Inventory.Disks
	}
	for i := range disks {
		id := disks[i].ID()
		for _, h := range read.Disks {
			if h.Grade == grade && h.Disk == id {
				add(Fault{Kind: FaultDiskReading, Disk: id, Reason: h.Reason})
			}
		}
		for _, t := range tested.Disks {
			if t.Grade == grade && t.Disk == id {
				add(Fault{Kind: FaultDiskTest, Disk: id, Reason: t.Reason})
			}
		}
		if failed := m.failureOf(id); failed != nil && grade == wire.GradeBad {
			add(Fault{Kind: FaultDiskWrite, Disk: id, At: failed.At})
		}
	}
	if read.Memory.Grade == grade {
		add(Fault{Kind: FaultMemoryReading, Reason: read.Memory.Reason})
	}
	if tested.Memory.Grade == grade {
		add(Fault{Kind: FaultMemoryTest, Reason: tested.Memory.Reason})
	}
	for _, p := range read.Ports {
		if p.Grade == grade && slices.ContainsFunc(m.Inventory.NICs, func(n wire.NIC) bool { return n.MAC == p.MAC }) {
			add(Fault{Kind: FaultCardLink, Card: p.MAC, Reason: p.Reason})
		}
	}
	if tested.Link.Grade == grade {
		add(Fault{Kind: FaultNodeLink, Reason: tested.Link.Reason})
	}
	return found
}

// badDisks are those that are bad by their readings, their last test or a failed write, accepted or not.
func (m *Machine) badDisks() (disks []wire.DiskID) {
	for _, f := range m.graded(wire.GradeBad) {
		if f.Disk.Known() {
			disks = append(disks, f.Disk)
		}
	}
	return slices.Compact(disks)
}

// AcceptedFaults returns the hardware faults that a user has accepted for the machine.
func (m *Machine) AcceptedFaults() []Fault {
	if m.Accepted == nil {
		return nil
	}
	return m.Accepted.Faults
}

// UnacceptedFaults are the others.
func (m *Machine) UnacceptedFaults() []Fault {
	return slices.DeleteFunc(m.Faults(), func(f Fault) bool { return slices.ContainsFunc(m.AcceptedFaults(), f.equal) })
}

// forgetMendedFaults ends the acceptance of what is known to be good again, so that a fault that returns is a new one.
func (m *Machine) forgetMendedFaults() {
	if len(m.AcceptedFaults()) == 0 {
		return
	}
	good := m.graded(wire.GradeGood)
	if !m.Power.Critical {
		good = append(good, Fault{Kind: FaultBMC})
	}
	left := *m.Accepted
	left.Faults = nil
	for _, f := range m.Accepted.Faults {
		rebuilt := f.Kind == FaultDiskLost && !m.Storage().Degraded()
		if !rebuilt && !m.RAID.showsRepaired(f) && !slices.ContainsFunc(good, f.samePart) {
			left.Faults = append(left.Faults, f)
		}
	}
	switch {
	case len(left.Faults)+len(left.Unmet) == 0:
		m.Accepted = nil
	case len(left.Faults) < len(m.Accepted.Faults):
		m.Accepted = &left
	}
}
