package erase

import (
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// takesDevice reports whether the disk's command erases every namespace of an NVMe device.
func (d Disk) takesDevice() bool {
	if d.Broken != nil || d.Drive == nil || d.Drive.Offer.Device == "" || !NeedsDrive(d.Plan.Command) {
		return false
	}
	return isSanitize(d.Plan.Command) || d.Drive.Offer.FormatsAll
}

// sharesCommand reports whether one command erases both disks.
func (d Disk) sharesCommand(other Disk) bool {
	both := d.takesDevice() && other.takesDevice()
	return both && d.Drive.Offer.Device == other.Drive.Offer.Device && d.Plan.Command == other.Plan.Command
}

// CheckReach fails if a command would erase more than was approved. It asks the devices, and does not rely
// on what the node has concluded from a report. detached are the namespaces that may be erased besides.
func CheckReach(disks []Disk, detached []wire.DetachedNamespace) error {
	for _, d := range disks {
		if !d.takesDevice() {
			continue
		}
		approved, err := approvedWith(d, disks, detached)
		if err != nil {
			return err
		}
		_, all, err := d.Drive.protocol.(*nvme).namespaces()
		if err != nil {
			return fmt.Errorf("%s of %s would erase all namespaces on the device, but listing them failed (%w)", d.Plan.Command, d.Name, err)
		}
		for _, number := range all {
			if !slices.Contains(approved, number) {
				return fmt.Errorf("%s of %s would also erase namespace %d on the same device, which is not approved for this erase command", d.Plan.Command, d.Name, number)
			}
		}
	}
	return nil
}

// approvedWith returns the numbers of the namespaces that the plan erases with the disk's command.
func approvedWith(d Disk, disks []Disk, detached []wire.DetachedNamespace) ([]uint32, error) {
	var numbers []uint32
	for _, other := range disks {
		if !d.sharesCommand(other) {
			continue
		}
		if !isSanitize(d.Plan.Command) && other.Plan.LogicalSector != d.Plan.LogicalSector {
			return nil, fmt.Errorf("formatting %s would change the sector size of %s", d.Name, other.Name)
		}
		numbers = append(numbers, other.Drive.protocol.(*nvme).namespace)
	}
	for _, namespace := range detached {
		if namespace.Device == d.Drive.Offer.Device {
			numbers = append(numbers, namespace.Number)
		}
	}
	return numbers, nil
}
