package oldplanner

import (
	"errors"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// warnOfDrivers names the controllers that hide disks or ports from the agent, and so from the choice
// of a disk. It also checks the image for the one driver that lacking does not look at.
func warnOfDrivers(p *wire.Plan, inv *wire.Inventory, img *planning.Image) {
	warn(p, withoutDriver(inv.WithoutDriver())...)
	if img.Facts == nil || !slices.Contains(img.Facts.Lacks, "vmd") {
		return
	}
	for _, d := range disksInUse(p) {
		if behindVMD(inv, d.DiskID) {
			warn(p, found("behind_vmd", "name", d.Name, "image", img.Name, "kernel", img.Facts.Kernel, "holds", d.holds))
		}
	}
}

// withoutDriver returns a finding about the storage controllers and one about the network controllers.
func withoutDriver(devices []wire.PCIDevice) (findings []*wire.Finding) {
	var storage, network []string
	for _, d := range devices {
		if d.Storage() {
			storage = append(storage, d.Name())
		} else {
			network = append(network, d.Name())
		}
	}
	if len(storage) > 0 {
		findings = append(findings, found("no_storage_driver", "controllers", strings.Join(storage, ", ")))
	}
	if len(network) > 0 {
		findings = append(findings, found("no_network_driver", "controllers", strings.Join(network, ", ")))
	}
	return findings
}

// withDriverHint explains why no disk was found, if a controller may hide the one that was meant.
func withDriverHint(err error, m *planning.Machine) error {
	if noDisk, ok := errors.AsType[*noDiskError](err); ok {
		noDisk.hint(hiddenDisks(m)...)
	}
	return err
}

// hiddenDisks says so if the machine has storage controllers without a driver.
func hiddenDisks(m *planning.Machine) []*wire.Finding {
	return withoutDriver(slices.DeleteFunc(m.Inventory.WithoutDriver(), wire.PCIDevice.Network))
}

// behindVMD reports whether the disk's path leads through Intel's Volume Management Device.
func behindVMD(inv *wire.Inventory, id wire.DiskID) bool {
	for _, d := range inv.Disks {
		leadsToDisk := func(dev wire.PCIDevice) bool {
			return dev.Driver == "vmd" && strings.Contains(d.Path, "pci-"+dev.Address+"-")
		}
		if d.ID() == id && slices.ContainsFunc(inv.PCI, leadsToDisk) {
			return true
		}
	}
	return false
}
