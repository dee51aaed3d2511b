package fleet

import (
	"cmp"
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

	// The fields below need LevelEvidence.

	// Open has all faults, including those that Storage no longer shows and has not shown to be over.
	Open []Fault `json:"open,omitempty"`
	// Identity is the BMCIdentity.Key of the BMC that was read.
	Identity string `json:"identity,omitempty"`
	// Incomplete says that no reading has been complete yet. Otherwise, Storage is the last one that was.
	Incomplete bool `json:"incomplete,omitempty"`
	// UnreadSince is when complete readings of the running machine stopped.
	UnreadSince time.Time `json:"unread_since,omitzero"`
	// EmptySince is when the readings began to look like those of a BMC that has just restarted.
	EmptySince time.Time `json:"empty_since,omitzero"`
}

// RAIDPart is the drive, volume or controller of a Fault.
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
	// Incomplete says that some or all parts could not be read. It needs LevelEvidence.
	Incomplete bool `json:",omitempty"`
}

func (b NoteRAID) apply(s *State, c Command) (any, error) {
	m, err := s.machineForPower(b.MachineID)
	if err != nil {
		return nil, err
	}
	if !m.HasBMC() || b.Source != m.RAIDSource() {
		return nil, refuse(Conflict, "the BMC of machine %s changed while its drives were read", m.Name)
	}
	if s.level >= LevelEvidence {
		m.RAID = m.RAIDAfter(b, c.At)
	} else {
		next := &RAIDReading{Storage: b.Storage, Lost: b.Lost, ChangedAt: c.At}
		next.FaultAt = next.newFaultAt(m.RAID, c.At)
		m.RAID = next
	}
	s.putMachine(m, EventMachine)
	return m, nil
}

// newFaultAt returns the FaultAt of a reading that follows old, which may be nil.
func (r *RAIDReading) newFaultAt(old *RAIDReading, at time.Time) time.Time {
	known := old.Faults()
	isNew := func(f Fault) bool { return !slices.ContainsFunc(known, f.equal) }
	switch {
	case slices.ContainsFunc(r.Faults(), isNew):
		return at
	case old == nil:
		return time.Time{}
	}
	return old.FaultAt
}

// RAIDSource names the BMC by its address and identity. A session must have the same from start to end.
func (m *Machine) RAIDSource() string {
	if m.Power.Identity == nil {
		return m.BMC
	}
	return m.BMC + " " + m.Power.Identity.Key()
}

func (m *Machine) bmcKey() string {
	if m.Power.Identity == nil {
		return ""
	}
	return m.Power.Identity.Key()
}

// followRAIDSource forgets a reading that came from another BMC. A new address alone does not show that. old may be nil.
func (s *State) followRAIDSource(old, m *Machine) {
	if m.RAID == nil || old == nil {
		return
	}
	if s.level < LevelEvidence {
		if old.RAIDSource() != m.RAIDSource() {
			m.RAID = nil
		}
		return
	}
	source := cmp.Or(m.RAID.Identity, old.bmcKey())
	isOtherBMC := source != "" && m.bmcKey() != "" && m.bmcKey() != source
	isUnaccepted := func(f Fault) bool { return !slices.ContainsFunc(m.AcceptedFaults(), f.equal) }
	switch {
	case isOtherBMC, !m.HasBMC() && !slices.ContainsFunc(m.RAID.Faults(), isUnaccepted):
		m.RAID = nil
	case m.BMC != old.BMC:
		m.RAID = new(*m.RAID)
		m.RAID.Identity = source
		m.RAID.UnreadSince = cmp.Or(m.RAID.UnreadSince, s.now)
	case m.IsOff() && !m.RAID.UnreadSince.IsZero():
		m.RAID = new(*m.RAID)
		m.RAID.UnreadSince = time.Time{}
	}
}

// Faults lists what is bad, or was and has not been seen repaired. r may be nil.
func (r *RAIDReading) Faults() []Fault {
	switch {
	case r == nil:
		return nil
	case len(r.Open) > 0:
		return slices.Clip(r.Open)
	}
	return r.shownFaults()
}

// shownFaults lists the failed and failing drives, and then the degraded and failed volumes.
func (r *RAIDReading) shownFaults() []Fault {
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

// showsRepaired reports whether the fault of a drive, volume or controller has ended. r may be nil.
func (r *RAIDReading) showsRepaired(f Fault) bool {
	isRAID := f.Kind == FaultRAIDDrive || f.Kind == FaultRAIDVolume || f.Kind == FaultRAIDController
	return isRAID && r != nil && !slices.ContainsFunc(r.Faults(), f.samePart)
}
