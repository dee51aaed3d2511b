package fleet

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// HardwareChange is a part that came, went or changed between two reports of a machine.
type HardwareChange struct {
	At   time.Time `json:"at" doc:"Time the change was detected"`
	Part PartKind  `json:"part" enum:"disk,dimm,memory,cpu,card,gpu,cable,firmware"`
	// Name tells it from the others of its kind: a serial, a slot, a MAC or a PCI id.
	Name string `json:"name,omitempty"`
	Was  string `json:"was,omitempty" doc:"Previous value. Omitted if the part was added"`
	Is   string `json:"is,omitempty" doc:"New value. Omitted if the part was removed"`

	Disk    wire.DiskID `json:"disk,omitzero" required:"false"`
	HadData bool        `json:"had_data,omitempty" doc:"True if a disk was removed without being erased"`
}

// PartKind is a kind of hardware. Its values are stored.
type PartKind string

// The kinds.
const (
	PartDisk     PartKind = "disk"
	PartDIMM     PartKind = "dimm"
	PartMemory   PartKind = "memory" // of a machine that lists no modules
	PartCPU      PartKind = "cpu"
	PartCard     PartKind = "card"
	PartGPU      PartKind = "gpu"
	PartCable    PartKind = "cable"
	PartFirmware PartKind = "firmware"
)

// AcceptMissingDisks records that a user has accounted for disks that were removed while they still held data.
type AcceptMissingDisks struct {
	MachineID string
	Disks     []wire.DiskID
}

func (h HardwareChange) phrase() audit.Phrase {
	switch {
	case h.Was == "":
		return audit.Phrase{Kind: "part_came", Args: audit.Args{"part": h.Part, "name": h.Name, "is": h.Is}}
	case h.Is == "":
		return audit.Phrase{Kind: "part_went", Args: audit.Args{"part": h.Part, "name": h.Name, "was": h.Was, "had_data": h.HadData}}
	}
	return audit.Phrase{Kind: "part_changed", Args: audit.Args{"part": h.Part, "name": h.Name, "was": h.Was, "is": h.Is}}
}

// Sentence words the change as the audit does.
func (h HardwareChange) Sentence() string { return audit.CurrentWording.OfPhrase(h.phrase()) }

// followHardware notes in a copy of a machine how its new report differs from the last. old may be nil.
// partChanges are those of its Comparison.
func (s *State) followHardware(old, m *Machine, partChanges []HardwareChange, c Command) {
	s.inheritOpenLoss(m)
	if s.level < LevelPlans || old == nil || old.Expected() {
		return
	}
	isBack := func(id wire.DiskID) bool { return findDisk(m.Inventory.Disks, id) != nil }
	m.MissingDisks = disksExcept(m.MissingDisks, isBack)
	changes := slices.Concat(s.diskChanges(old, m.Inventory), partChanges)
	s.noteChanges(m, changes, c)
	for _, h := range changes {
		if h.Part == PartDisk && m.isPooled() {
			m.HoldersData = true // a disk may be back from another machine
		}
		isReplaced := false // by a RAID change that was approved for its data
		if job := old.raidJobSinceInventory(); h.Part == PartDisk && h.Is == "" && job != nil {
			s.forgetOSOn(m, job.RAID, []wire.DiskID{h.Disk})
			isReplaced = job.explainsLoss(h.Disk, m.Inventory)
		}
		if h.HadData && !isReplaced {
			m.MissingDisks = newest(m.MissingDisks, h.Disk)
			s.record(c, audit.Record{Machine: m.ID, Serial: m.IDs.Serial, Disks: []string{h.Name}},
				audit.Fact{Kind: "machine.disk_left", Args: audit.Args{"machine": m.Name, "disk": h.Name}})
		}
	}
}

func (s *State) noteChanges(m *Machine, changes []HardwareChange, c Command) {
	if len(changes) == 0 {
		return
	}
	var phrases []audit.Phrase
	var disks []string
	for i, h := range changes {
		changes[i].At = c.At
		phrases = append(phrases, h.phrase())
		if h.Part == PartDisk {
			disks = append(disks, h.Name)
		}
	}
	// A cable that comes and goes must not push out where a disk last was.
	m.History = slices.Concat(m.History, changes)
	for len(m.History) > maxHistory {
		i := max(0, slices.IndexFunc(m.History[:maxHistory/2], func(h HardwareChange) bool { return h.Part != PartDisk }))
		m.History = slices.Delete(m.History, i, i+1)
	}
	s.record(c, audit.Record{Machine: m.ID, Serial: m.IDs.Serial, Disks: disks},
		audit.Fact{Kind: "machine.hardware_changed", Args: audit.Args{"machine": m.Name, "changes": phrases}})
}

// newest appends to a copy of the list, and drops its oldest disk if it gets too long.
func newest(disks []wire.DiskID, id wire.DiskID) []wire.DiskID {
	return append(slices.Clip(disks[max(0, len(disks)+1-maxHistory):]), id)
}

func disksExcept(disks []wire.DiskID, drop func(wire.DiskID) bool) (kept []wire.DiskID) {
	for _, id := range disks {
		if !drop(id) {
			kept = append(kept, id)
		}
	}
	return kept
}

func (b AcceptMissingDisks) apply(s *State, c Command) (any, error) {
	old := s.machines[b.MachineID]
	if old == nil {
		return nil, refuse(NotFound, "machine %.70s not found", b.MachineID)
	}
	guardsHolders := old.Membership != nil || old.HoldersData
	if s.level >= LevelHosts && guardsHolders && !c.isUnrestricted() {
		return nil, refuse(Forbidden, "machine %s is or was in a pool, so only an admin can accept the loss of its disks", old.Name)
	}
	var names []string
	for _, id := range old.MissingDisks {
		if slices.Contains(b.Disks, id) {
			names = append(names, id.String())
		}
	}
	if len(names) == 0 {
		return nil, refuse(Conflict, "nothing to accept: machine %s has no matching missing disks", old.Name)
	}
	m := *old
	m.MissingDisks = disksExcept(m.MissingDisks, func(id wire.DiskID) bool { return slices.Contains(b.Disks, id) })
	s.putMachine(&m, EventMachine)
	s.record(c, audit.Record{Machine: m.ID, Serial: m.IDs.Serial, Disks: names},
		audit.Fact{Kind: "machine.disks_accounted_for", Args: audit.Args{"machine": m.Name, "disks": names}})
	s.followAcceptedLoss(&m, c)
	return nil, nil
}
