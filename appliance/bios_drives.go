package appliance

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
)

// biosDrive turns a disk's place among the machine's fixed disks into its BIOS drive, counted from 0. Linux names the
// disks of a controller in the order in which they answer, which varies between boots. A BIOS counts the ports.
func biosDrive(m *fleet.Machine, place int) int {
	if m == nil || m.Inventory == nil {
		return place
	}
	fixed := slices.DeleteFunc(slices.Clone(m.Inventory.Disks), func(d wire.Disk) bool { return d.Removable })
	if place >= len(fixed) || controllerOf(fixed[place]) == "" {
		return place
	}
	var places []int // of that controller's disks
	earlierPorts := 0
	for i, other := range fixed {
		if controllerOf(other) != controllerOf(fixed[place]) {
			continue
		}
		places = append(places, i)
		if shared.CompareNames(other.Path, fixed[place].Path) < 0 {
			earlierPorts++
		}
	}
	return places[earlierPorts]
}

// controllerOf returns the part of a disk's path before its port. It is "" if the path has no port.
func controllerOf(d wire.Disk) string {
	for _, bus := range []string{"-ata-", "-scsi-"} {
		if controller, _, found := strings.Cut(d.Path, bus); found {
			return controller
		}
	}
	return ""
}
