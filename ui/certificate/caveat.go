package certificate

import (
	"fmt"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// Warning says why a certificate may not be true of the disks now. It is empty for nil. It is no part of the
// signed file, which stays the same whenever it is asked for.
func Warning(c *fleet.Caveat) string {
	if c == nil {
		return ""
	}
	switch c.Kind {
	case fleet.CaveatInstalled:
		return fmt.Sprintf("an OS was fully or partially installed on machine %s after this erase", c.Machine)
	case fleet.CaveatWritten:
		return fmt.Sprintf("disk %s in machine %s was written to after this erase", c.Disk, c.Machine)
	case fleet.CaveatDiskAdded:
		return fmt.Sprintf("machine %s later reported disk %s, which this erase did not cover", c.Machine, c.Disk)
	case fleet.CaveatDiskMoved:
		return fmt.Sprintf("disk %s was detected in another machine, %s, after this erase", c.Disk, c.Machine)
	case fleet.CaveatDiskMissing:
		return fmt.Sprintf("machine %s later stopped reporting disk %s, which may have been used elsewhere", c.Machine, c.Disk)
	case fleet.CaveatBooted:
		return fmt.Sprintf("machine %s was assigned boot profile %s, which may have written to the erased disks", c.Machine, c.Profile)
	case fleet.CaveatHasSystem: // also stored for a kept MBR disk, of which nobody knows whether it boots
		return fmt.Sprintf("machine %s has another disk that may be bootable; an OS on it could have written to the erased disks", c.Machine)
	case fleet.CaveatUnseen:
		return fmt.Sprintf("the erased disks of machine %s were last seen at %s, and may have been used since", c.Machine, moment(c.At))
	case fleet.CaveatRestored:
		return "the cluster was restored from a backup after this erase, so the record of a later install may be missing"
	}
	return "the disks may have changed since this erase"
}
