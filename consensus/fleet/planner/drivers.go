package planner

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// addDriver says what to do about a controller without a driver.
const addDriver = "lpmos boot-image build --module adds a driver"

// warnOfDrivers names the controllers that hide disks or ports from the agent, and so from the choice
// of a disk. It also checks the image for the one driver that lacking does not look at.
func warnOfDrivers(p *wire.Plan, inv *wire.Inventory, img *planning.Image) {
	for _, text := range withoutDriver(inv.WithoutDriver()) {
		p.Warnings = append(p.Warnings, text+"; "+addDriver)
	}
	if img.Facts == nil || !slices.Contains(img.Facts.Lacks, "vmd") {
		return
	}
	for _, d := range disksInUse(p) {
		if behindVMD(inv, d.DiskID) {
			p.Warnings = append(p.Warnings, fmt.Sprintf("disk %s is behind Intel VMD, and the kernel of image %s (%s) has no driver for that (vmd): it would not find %s; "+
				"switch VMD off in the firmware setup, or use another image", d.Name, img.Name, img.Facts.Kernel, d.holds))
		}
	}
}

// withoutDriver returns a sentence about the storage controllers and one about the network controllers.
func withoutDriver(devices []wire.PCIDevice) (sentences []string) {
	var storage, network []string
	for _, d := range devices {
		if d.Storage() {
			storage = append(storage, d.Name())
		} else {
			network = append(network, d.Name())
		}
	}
	if len(storage) > 0 {
		sentences = append(sentences, "the agent has no driver for "+strings.Join(storage, ", ")+": disks there are not listed, and cannot be chosen")
	}
	if len(network) > 0 {
		sentences = append(sentences, "the agent has no driver for "+strings.Join(network, ", ")+": ports there are not listed")
	}
	return sentences
}

// withDriverHint explains why no disk was found, if a controller may hide the one that was meant.
func withDriverHint(err error, m *planning.Machine, spec spec, img *planning.Image) error {
	refused, ok := errors.AsType[*refusal.Error](err)
	if !ok || m.Inventory == nil {
		return err
	}
	hiding := slices.DeleteFunc(m.Inventory.WithoutDriver(), wire.PCIDevice.Network)
	_, noDisk := chooseDisk(m.Inventory.Disks, spec.Disk, img, takenWholeBy(m, spec.EraseOthers))
	if len(hiding) == 0 || noDisk == nil || noDisk.Error() != err.Error() {
		return err
	}
	hinted := *refused
	hinted.Message += "; " + withoutDriver(hiding)[0] + "; " + addDriver
	return &hinted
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
