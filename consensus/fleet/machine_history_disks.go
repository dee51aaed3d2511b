package fleet

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// The rules compare disks themselves, because whether a disk has left with data depends on the state. The proposing
// node compares all other parts (Comparison). The texts here are hashed.

// findDisk also finds a disk whose serial or WWN another driver hides. NVMe namespaces share their serial.
func findDisk(disks []wire.Disk, id wire.DiskID) *wire.Disk {
	i := slices.IndexFunc(disks, func(d wire.Disk) bool { return d.ID() == id })
	if i < 0 {
		i = slices.IndexFunc(disks, func(d wire.Disk) bool {
			return agree(d.WWN, id.WWN) || agree(d.Serial, id.Serial) && !differ(d.WWN, id.WWN)
		})
	}
	if i < 0 {
		return nil
	}
	return &disks[i]
}

// trackedDisks are those that can be told apart, each once however many paths lead to it.
func trackedDisks(inv *wire.Inventory) (disks []wire.Disk) {
	for _, d := range inv.Disks {
		isMedium := d.Removable && d.ReadOnly // such as a BMC's virtual one
		if d.ID().Known() && !isMedium && !planning.HasDisk(disks, d.ID()) {
			disks = append(disks, d)
		}
	}
	return disks
}

func (s *State) diskChanges(old *Machine, inv *wire.Inventory) (changes []HardwareChange) {
	describe := func(d *wire.Disk) string { return words(d.Model, plain.Bytes(d.SizeBytes)) }
	was, is := trackedDisks(old.Inventory), trackedDisks(inv)
	for _, d := range was {
		h, now := HardwareChange{Part: PartDisk, Name: d.ID().String(), Disk: d.ID(), Was: describe(&d)}, findDisk(is, d.ID())
		switch {
		case now == nil:
			h.HadData = old.mayHaveDataOn(d) || (!planning.Remote(d) && s.isWritten(old, d.ID()))
			changes = append(changes, h)
		case now.SizeBytes != d.SizeBytes:
			h.Is = describe(now)
			changes = append(changes, h)
		default:
			changes = append(changes, firmwareChange("disk "+h.Name, d.Firmware, now.Firmware)...)
		}
	}
	for _, d := range is {
		if findDisk(was, d.ID()) == nil {
			changes = append(changes, HardwareChange{Part: PartDisk, Name: d.ID().String(), Disk: d.ID(), Is: describe(&d)})
		}
	}
	return changes
}

// mayHaveDataOn counts a disk that was blank at the last report if a system has had it since.
func (m *Machine) mayHaveDataOn(d wire.Disk) bool {
	if planning.Remote(d) {
		return false // it has not left the building
	}
	if m.Erased != nil && !m.Unfinished && m.WrittenBy == "" {
		for _, erased := range m.Erased.Each {
			if erased.DiskID == d.ID() && erased.Method != "" {
				return erased.Method == wire.EraseQuick
			}
		}
	}
	return !d.Contents.Blank() || m.Installed != nil || m.Unfinished || m.WrittenBy != ""
}

func firmwareChange(of, was, is string) []HardwareChange {
	if !differ(was, is) {
		return nil
	}
	return []HardwareChange{{Part: PartFirmware, Name: of, Was: was, Is: is}}
}

func words(parts ...string) string { return strings.Join(without(parts, ""), " ") }
