package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// mirrorDrives guesses the BIOS drives from which a mirror starts, in the order to try them. It is empty
// for a machine without one. A drive that is absent or blank costs nothing, but one that is gone lowers
// the numbers of those behind it, so that another disk may stand in its place.
func mirrorDrives(m *Machine) []int {
	st := m.Storage()
	if st == nil || len(st.systemArrays()) == 0 || m.Inventory == nil {
		return nil
	}
	fixed := m.biosDrives()
	// A replacement that the agent has not seen is taken to be where the planned disk was.
	planned := []wire.DiskID{m.Installed.Disk, st.Planned.Mirror.Second}
	members := st.Array(st.systemArrays()[0].Name).Members
	var drives []int
	for slot, disk := range planned {
		if slot < len(members) && slices.Contains(fixed, members[slot].Disk) {
			disk = members[slot].Disk
		}
		if slices.Contains(fixed, disk) {
			drives = append(drives, slices.Index(fixed, disk))
		}
	}
	if len(drives) == 0 {
		return []int{0, 1}
	}
	if len(drives) == 1 { // the agent has seen it without the other, which may since have been put in before it
		return []int{drives[0], drives[0] + 1}
	}
	// A disk that has dropped out of the mirror has a stale bootloader. Try the other disk first, unless its drive
	// number could now belong to a third disk.
	firstIsOut := len(members) > 0 && (members[0].Lost() || members[0].Rebuilding())
	if firstIsOut && (drives[1] < drives[0] || drives[1] == len(fixed)-1) {
		slices.Reverse(drives)
	}
	moved := slices.Max(drives) - 1
	if moved >= 0 && !slices.Contains(drives, moved) {
		drives = append(drives, moved)
	}
	return drives
}
