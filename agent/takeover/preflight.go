package takeover

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// An approval holds only if the booted agent finds the NICs and disks that were reviewed. This file makes the two
// views agree, or refuses while the old OS still runs.

// checkDrivers refuses a host whose disks or configured NICs the boot image cannot drive. Unused NICs without a driver
// are taken out of the inventory, since the booted agent will not report them.
func checkDrivers(a *wire.TakeoverAnswer, devices Devices, image wire.BootDrivers) error {
	for _, disk := range a.Inventory.Disks {
		problem := driverProblem(devices.Disks[disk.Name], image)
		if problem != "" && !disk.Removable {
			return fmt.Errorf("the agent would not detect disk %s (%s): %s", disk.Name, disk.ID(), problem)
		}
	}
	var driven []wire.NIC
	for _, nic := range a.Inventory.NICs {
		problem := driverProblem(devices.NICs[nic.Name], image)
		switch {
		case problem == "":
			driven = append(driven, nic)
		case slices.Contains(a.Inventory.Uplink.Cards, nic.MAC):
			return fmt.Errorf("the agent would have no connectivity on NIC %s (%s): %s", nic.Name, nic.MAC, problem)
		case isInUse(nic, a.Inventory.HostNetwork()):
			return fmt.Errorf("the agent would not detect NIC %s (%s), so the new OS would lose that NIC's addresses: %s", nic.Name, nic.MAC, problem)
		default:
			a.Notes = append(a.Notes, fmt.Sprintf("the boot image has no driver for NIC %s (%s), but the install does not need this NIC",
				nic.Name, nic.MAC))
		}
	}
	a.Inventory.NICs = driven
	return nil
}

// isInUse takes a network that may be nil.
func isInUse(nic wire.NIC, network *wire.HostNetwork) bool {
	usesNIC := func(link wire.HostLink) bool { return slices.Contains(link.Cards, nic.MAC) }
	return network != nil && slices.ContainsFunc(network.Links, usesNIC)
}

// driverProblem says why the boot image cannot drive a device and how to fix that, or returns "". The modalias counts
// first, because a vendor's module may have another name than the kernel's own driver for the same device.
func driverProblem(driver Driver, image wire.BootDrivers) string {
	if driver.Module == "" || claimsDevice(image, driver.Modalias) {
		return ""
	}
	patterns, hasModule := image[driver.Module]
	switch {
	case !hasModule:
		return fmt.Sprintf("the boot image does not include the %s driver; add it to the node's boot image with lpmos boot-image build --module %[1]s", driver.Module)
	case isPCI(driver.Modalias) && slices.ContainsFunc(patterns, isPCI):
		return fmt.Sprintf("the %s driver in the boot image does not support this device (%s); rebuild the node's boot image with a newer kernel or module: "+
			"see lpmos boot-image build --help", driver.Module, driver.Modalias)
	}
	return ""
}

func isPCI(modalias string) bool { return strings.HasPrefix(modalias, "pci:") }

// claimsDevice reports whether the booted agent would load a module for the device.
func claimsDevice(image wire.BootDrivers, modalias string) bool {
	for _, patterns := range image {
		for _, pattern := range patterns {
			if matches, _ := path.Match(pattern, modalias); matches { // a malformed pattern matches nothing
				return true
			}
		}
	}
	return false
}

// hiddenNotes tell the user which NICs and disks the review cannot show.
func hiddenNotes(hidden []HiddenDevice) (notes []string) {
	for _, device := range hidden {
		switch {
		case device.Storage():
			notes = append(notes, device.Name()+" "+device.Reason+"; its disks are not in the review, and the install does not touch them")
		case device.Network():
			notes = append(notes, device.Name()+" "+device.Reason+"; the install ignores it")
		}
	}
	return notes
}

// withSkipped adds the hidden devices to the agent's kernel command line.
func withSkipped(args string, hidden []HiddenDevice) string {
	if len(hidden) == 0 {
		return args
	}
	var addresses []string
	for _, device := range hidden {
		addresses = append(addresses, device.Address)
	}
	return wire.SkipPCIArg + "=" + strings.Join(addresses, ",") + " " + args
}
