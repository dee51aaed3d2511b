package fleet

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// RAIDReading is what a machine's BMC last reported about its controllers, volumes and drives.
type RAIDReading struct {
	hwraid.Storage
	Lost      []hwraid.LostDrive `json:"lost,omitempty"`
	ChangedAt time.Time          `json:"changed_at"`
	// FaultAt is when a reading last had a new fault. It lets webhooks tell a second failure from the first.
	FaultAt time.Time `json:"fault_at,omitzero"`
}

// RAIDPart is the drive or volume of a Fault.
type RAIDPart struct {
	Controller string `json:"controller,omitempty"`
	ID         string `json:"id,omitempty"`
	Bay        string `json:"bay,omitempty"`
	Serial     string `json:"serial,omitempty"`
}

// NoteRAID stores a reading that differs from the last one. The result is a *Machine.
type NoteRAID struct {
	MachineID string
	Source    string // Machine.RAIDSource when the session began
	Storage   hwraid.Storage
	Lost      []hwraid.LostDrive `json:",omitempty"`
}

func (b NoteRAID) apply(s *State, c Command) (any, error) {
	m, err := s.machineForPower(b.MachineID)
	if err != nil {
		return nil, err
	}
	if !m.HasBMC() || b.Source != m.RAIDSource() {
		return nil, refuse(Conflict, "the BMC of machine %s changed while its drives were read", m.Name)
	}
	next := &RAIDReading{Storage: b.Storage, Lost: b.Lost, ChangedAt: c.At}
	if m.RAID != nil {
		next.FaultAt = m.RAID.FaultAt
	}
	known := m.RAID.Faults()
	for _, f := range next.Faults() {
		if !slices.ContainsFunc(known, f.equal) {
			next.FaultAt = c.At
		}
	}
	m.RAID = next
	s.putMachine(m, EventMachine)
	return m, nil
}

// RAIDSource names the BMC by its address and identity. A reading is valid only while this stays the same.
func (m *Machine) RAIDSource() string {
	if m.Power.Identity == nil {
		return m.BMC
	}
	return m.BMC + " " + m.Power.Identity.Key()
}

// dropForeignRAID forgets a reading that came from another BMC. old may be nil.
func (m *Machine) dropForeignRAID(old *Machine) {
	if m.RAID != nil && old != nil && old.RAIDSource() != m.RAIDSource() {
		m.RAID = nil
	}
}

// Faults lists the failed and failing drives, and then the degraded and failed volumes. r may be nil.
func (r *RAIDReading) Faults() []Fault {
	if r == nil {
		return nil
	}
	var drives, volumes []Fault
	for _, c := range r.Controllers {
		for _, d := range c.Drives {
			if !d.Health.IsFault() {
				continue
			}
			part := RAIDPart{Controller: c.ID, ID: d.ID, Bay: d.Bay, Serial: d.Serial}
			for _, lost := range r.Lost {
				if lost.Controller == c.ID && lost.ID == d.ID {
					part.Bay, part.Serial = lost.Bay, lost.Serial
				}
			}
			drives = append(drives, Fault{Kind: FaultRAIDDrive, RAID: part, Reason: string(d.Health)})
		}
		for _, v := range c.Volumes {
			if v.Health.IsFault() {
				volumes = append(volumes, Fault{Kind: FaultRAIDVolume, RAID: RAIDPart{Controller: c.ID, ID: v.ID}, Reason: string(v.Health)})
			}
		}
	}
	return append(drives, volumes...)
}

// showsRepaired reports whether a drive or volume has been replaced, removed or rebuilt. r may be nil.
func (r *RAIDReading) showsRepaired(f Fault) bool {
	isRAID := f.Kind == FaultRAIDDrive || f.Kind == FaultRAIDVolume
	return isRAID && r != nil && !slices.ContainsFunc(r.Faults(), f.samePart)
}
