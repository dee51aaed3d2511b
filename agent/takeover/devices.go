package takeover

import (
	"path"
	"strings"

	"github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/survey"
	"github.com/lpmos/lpmos/agent/wire"
)

const pciDir = "sys/bus/pci/devices/"

// Devices is the hardware behind an inventory, as the running OS drives it.
type Devices struct {
	// NICs and Disks are keyed by kernel name. A device whose driver cannot be read has no entry.
	NICs, Disks map[string]Driver
	Hidden      []HiddenDevice
	BareRoot    bool // as in wire.TakeoverAnswer
}

// Driver is the kernel module that drives a device in the running OS.
type Driver struct {
	Module   string
	Modalias string // of the device; may be empty
}

// HiddenDevice is a PCI function whose NICs or disks the running OS cannot see. The booted agent would see them, and
// the approval would be void, so it is told to skip the function.
type HiddenDevice struct {
	wire.PCIDevice
	Reason string
}

func (l linux) Devices(inv wire.Inventory) Devices {
	found := Devices{NICs: map[string]Driver{}, Disks: map[string]Driver{}, BareRoot: l.hasBareRoot(inv)}
	for _, nic := range inv.NICs {
		if driver, ok := l.driverAbove("sys/class/net/" + nic.Name + "/device"); ok {
			found.NICs[nic.Name] = driver
		}
	}
	for _, disk := range inv.Disks {
		if driver, ok := l.driverAbove("sys/block/" + disk.Name + "/device"); ok {
			found.Disks[disk.Name] = driver
		}
	}
	for _, function := range inv.PCI {
		if reason := l.whyHidden(function); reason != "" {
			found.Hidden = append(found.Hidden, HiddenDevice{function, reason})
		}
	}
	return found
}

// driverAbove finds the nearest driver at or above a device. It passes over sd, which serves every SCSI and SATA disk
// whatever its controller is.
func (l linux) driverAbove(device string) (Driver, bool) {
	for dir := l.probe.Resolve(device); strings.HasPrefix(dir, "sys/"); dir = path.Dir(dir) {
		module := survey.ModuleOf(l.probe, dir)
		if module != "" && module != "sd" && module != "sd_mod" {
			return Driver{Module: module, Modalias: l.text(dir + "/modalias")}, true
		}
	}
	return Driver{}, false
}

// whyHidden returns "" for a function that hides nothing from the running OS.
func (l linux) whyHidden(function wire.PCIDevice) string {
	const fibreChannel = "0c04"
	dir := pciDir + function.Address
	module := survey.ModuleOf(l.probe, dir)
	hasNICsOrDisks := function.Network() || function.Storage() || strings.HasPrefix(function.Class, fibreChannel)
	switch {
	case survey.IsPassthrough(module): // of any class, since disks may be behind a USB controller
		return "is passed through to a guest or a program (" + module + ")"
	case module == "" && hasNICsOrDisks:
		return "has no driver in the running OS"
	case l.probe.Exists(dir+"/net") && len(l.probe.List(dir+"/net")) == 0: // sysfs lists only this namespace's interfaces
		return "is in another network namespace, such as a container's"
	}
	return ""
}

// withoutPassthrough shows a device that is passed through as the booted agent will find it: without a driver.
type withoutPassthrough struct{ inventory.Probe }

func (p withoutPassthrough) Link(name string) string {
	device, isDriver := strings.CutSuffix(name, "/driver")
	if isDriver && survey.IsPassthrough(survey.ModuleOf(p.Probe, device)) {
		return ""
	}
	return p.Probe.Link(name)
}
