package fleet

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// Erased says that an erase has left a machine without a system.
type Erased struct {
	TaskID string           `json:"task_id"`
	Method wire.EraseMethod `json:"method"`
	At     time.Time        `json:"at"`
	Disks  int              `json:"disks"` // how many were erased
	// Kept are the disks that were not erased and hold something.
	Kept []wire.DiskID `json:"kept,omitempty"`
	// Partial says that one of those is in the machine and could have been erased.
	Partial bool `json:"partial,omitempty"`
	// NotReached counts the other places where data may remain; the task's plan names them.
	NotReached int `json:"not_reached,omitempty"`
	// Each says how far each disk of the last report has got, by this erase or by those just before it.
	Each []ErasedDisk `json:"each,omitempty"`
}

// ErasedDisk is a disk of an erased machine.
type ErasedDisk struct {
	wire.DiskID
	Method  wire.EraseMethod  `json:"method,omitempty" doc:"Erase method. Omitted if the disk was not erased or was written to afterward"`
	Command wire.EraseCommand `json:"command,omitempty"`
	At      time.Time         `json:"at,omitzero"`
}

// erasedDisks returns those of a completed task, and then those of the erase before it, which may be nil.
func (t *Task) erasedDisks(earlier *Erased) (disks []ErasedDisk) {
	for _, d := range t.DiskErasures() {
		disks = append(disks, ErasedDisk{DiskID: d.Disk, Method: d.Command.Method(), Command: d.Command, At: t.FinishedAt})
	}
	if earlier != nil {
		disks = append(disks, earlier.Each...)
	}
	return disks
}

// listErasedDisks rebuilds m.Erased.Each from the current inventory. A disk keeps its first entry in known, unless it
// has been written to since that erase. Any other local disk gets an entry without an erase method.
func (m *Machine) listErasedDisks(known []ErasedDisk) {
	erased := *m.Erased
	erased.Each = nil
	for _, d := range m.Inventory.Disks {
		isThis := func(e ErasedDisk) bool { return e.DiskID == d.ID() }
		i := slices.IndexFunc(known, isThis)
		switch {
		case slices.ContainsFunc(erased.Each, isThis): // another path to it
		case i >= 0 && !isWrittenAfter(known[i].Command, d.Contents):
			erased.Each = append(erased.Each, known[i])
		case !planning.Remote(d):
			erased.Each = append(erased.Each, ErasedDisk{DiskID: d.ID()})
		}
	}
	m.Erased = &erased
}

// markErased records that the task has left the machine without a system.
func (m *Machine) markErased(t *Task) {
	m.Installed, m.KeptSpec, m.LastBoot = nil, nil, nil
	m.InstallerDisks = nil
	if !m.IsUninstalledSpare() {
		m.Inherited = nil
	}
	m.StorageKey, m.FastBootKey = "", ""
	m.Unfinished, m.HalfErased, m.Begun = false, false, nil
	m.Erased = &Erased{TaskID: t.ID, Method: t.Plan.Erasure.Method, At: t.FinishedAt, Disks: len(t.Plan.Disks()),
		NotReached: len(t.Plan.Erasure.NotReached)}
	for _, d := range t.Plan.Untouched {
		if !d.Contents.Blank() {
			m.Erased.Kept = append(m.Erased.Kept, d.DiskID)
		}
	}
	m.Erased.Partial = slices.ContainsFunc(m.Inventory.Disks, func(d wire.Disk) bool {
		return slices.Contains(m.Erased.Kept, d.ID()) && !planning.Remote(d) && !d.ReadOnly
	})
}

// holdsNewData reports whether an erased machine has been written to since, or has been given a used disk.
func (m *Machine) holdsNewData() bool {
	return m.Erased != nil && slices.ContainsFunc(m.Inventory.Disks, func(d wire.Disk) bool {
		return isRecognised(d.Contents) && !d.Removable && !slices.Contains(m.Erased.Kept, d.ID())
	})
}

// isRecognised reports whether a disk holds more than the noise that a change of its key leaves.
func isRecognised(c wire.Contents) bool {
	isNamed := func(signature string) bool { return signature != wire.UnknownData }
	return c.Table != "" || c.Marker != nil || slices.ContainsFunc(c.Signatures, isNamed)
}

// isWrittenAfter reports whether a disk holds something that the command cannot have left there.
func isWrittenAfter(command wire.EraseCommand, c wire.Contents) bool {
	leavesNoise := command == wire.CommandFormatCrypto || command == wire.CommandSanitizeCrypto || command == wire.CommandSignatures
	return isRecognised(c) || !leavesNoise && c.Unreadable == "" && !c.Blank()
}
