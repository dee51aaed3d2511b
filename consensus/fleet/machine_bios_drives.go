package fleet

import (
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// BIOSDrive guesses a disk's BIOS drive number, counted from 0. For an unknown disk, it is the first drive.
func (m *Machine) BIOSDrive(disk wire.DiskID) int { return max(slices.Index(m.biosDrives(), disk), 0) }

// biosDrives guesses the order in which a BIOS counts the fixed disks. It usually takes the controllers in the kernel's
// order, and counts their ports. Linux names a controller's disks as they answer, which varies between boots.
func (m *Machine) biosDrives() []wire.DiskID {
	if m == nil || m.Inventory == nil {
		return nil
	}
	fixed := slices.DeleteFunc(slices.Clone(m.Inventory.Disks), func(d wire.Disk) bool { return d.Removable })
	byController := map[string][]wire.Disk{}
	for _, d := range fixed {
		controller, _ := portOf(d)
		byController[controller] = append(byController[controller], d)
	}
	for _, disks := range byController {
		slices.SortStableFunc(disks, comparePorts)
	}
	var drives []wire.DiskID
	for _, d := range fixed {
		controller, _ := portOf(d)
		drives = append(drives, byController[controller][0].ID())
		byController[controller] = byController[controller][1:]
	}
	return drives
}

func comparePorts(a, b wire.Disk) int {
	_, portA := portOf(a)
	_, portB := portOf(b)
	return slices.Compare(portA, portB)
}

// portOf splits a disk's path into its controller and the numbers of its port. Both are empty if the path has no port.
func portOf(d wire.Disk) (controller string, port []int) {
	for _, bus := range []string{"-ata-", "-scsi-"} {
		controller, address, found := strings.Cut(d.Path, bus)
		if !found {
			continue
		}
		for _, field := range strings.FieldsFunc(address, func(r rune) bool { return r == ':' || r == '.' }) {
			number, _ := strconv.Atoi(field) // anything else leaves the kernel's order
			port = append(port, number)
		}
		return controller, port
	}
	return "", nil
}
