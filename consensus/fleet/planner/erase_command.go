package planner

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// The commands that disks may offer, best first. Erasing the blocks leaves nothing to decrypt, so it comes
// before changing the key.
var (
	sanitizeCommands = []wire.EraseCommand{wire.CommandSanitizeBlock, wire.CommandSanitizeCrypto, wire.CommandSanitizeOverwrite}
	formatCommands   = []wire.EraseCommand{wire.CommandFormat, wire.CommandFormatCrypto}
)

// bestOffered returns the first of the commands that the disk offers, or "".
func bestOffered(d wire.Disk, commands []wire.EraseCommand) wire.EraseCommand {
	for _, command := range commands {
		if slices.Contains(planning.OfferOf(d).Commands, command) {
			return command
		}
	}
	return ""
}

// commandFor chooses the best command that achieves the method on the disk. It never settles for less.
func (e *emptying) commandFor(d wire.Disk) (wire.EraseCommand, error) {
	if planning.OfferOf(d).Locked {
		return "", refusal.New(refusal.Conflict, "disk %s of machine %s is locked by a password, so it cannot be erased; unlock or destroy it, or erase only the others with lpmos machine erase --disk",
			diskLabel(d), e.machine.Name)
	}
	switch e.method {
	case wire.EraseQuick:
		return wire.CommandSignatures, nil
	case wire.EraseClear:
		return e.clearCommand(d), nil
	}
	if why := e.whyNoSanitize(d); why != "" {
		return "", refusal.New(refusal.Conflict, "disk %s of machine %s cannot be purged: %s", diskLabel(d), e.machine.Name, why)
	}
	return bestOffered(d, sanitizeCommands), nil
}

func (e *emptying) clearCommand(d wire.Disk) wire.EraseCommand {
	offer := planning.OfferOf(d)
	if offer.RAID != "" || planning.Remote(d) || d.Transport == "usb" { // what stands between may drop or fake a command
		return wire.CommandOverwrite
	}
	// Whoever names disks has not asked for the detached namespaces, and clear can do without taking them.
	sparesDetached := e.named && len(e.detachedOf(d)) > 0
	if e.whyNoSanitize(d) == "" && !sparesDetached {
		return bestOffered(d, sanitizeCommands)
	}
	mayTakeDevice := len(e.keptNamespaces(d)) == 0 && !sparesDetached
	format := bestOffered(d, formatCommands)
	if format != "" && (!offer.FormatsAll || mayTakeDevice) {
		return format
	}
	return wire.CommandOverwrite
}

// whyNoSanitize says why the disk cannot be sanitized in this plan and what to do, or "".
func (e *emptying) whyNoSanitize(d wire.Disk) string {
	const useClear = "use method clear, which erases every sector that the machine can address"
	offer, kept := planning.OfferOf(d), e.keptNamespaces(d)
	switch {
	case e.machine.Inventory.Version < 2:
		return "the last report is from an older agent, which did not ask the disk what it offers; netboot the machine again"
	case offer.RAID != "":
		return "it is a volume of a RAID controller (" + offer.RAID + "), which hides the disks; have the controller pass them through, or " + useClear
	case planning.Remote(d):
		return "it is not in the machine; " + useClear
	case offer.Frozen:
		return "the firmware has frozen it; switch that off in the firmware's setup or plug the disk in again, then have the machine report again, or " + useClear
	case bestOffered(d, sanitizeCommands) == "":
		return "it offers no sanitize command; " + useClear + ", or destroy the disk"
	case len(kept) > 0:
		return "a sanitize takes every namespace of its device, and " + diskLabel(kept[0]) + " is not to be emptied; name the device's serial to erase all of them, or " + useClear
	}
	return ""
}

// keptNamespaces returns the disks on d's NVMe device that the plan does not empty.
func (e *emptying) keptNamespaces(d wire.Disk) (kept []wire.Disk) {
	device := planning.OfferOf(d).Device
	for _, other := range e.all {
		if device != "" && planning.OfferOf(other).Device == device && !e.takes(other) {
			kept = append(kept, other)
		}
	}
	return kept
}

// detachedOf returns the detached namespaces of d's NVMe device.
func (e *emptying) detachedOf(d wire.Disk) (detached []wire.DetachedNamespace) {
	for _, namespace := range e.machine.Inventory.Detached {
		if namespace.Device == planning.OfferOf(d).Device {
			detached = append(detached, namespace)
		}
	}
	return detached
}

// takesDevice reports whether the command erases every namespace of the disk's device.
func takesDevice(d wire.Disk, command wire.EraseCommand) bool {
	if slices.Contains(formatCommands, command) {
		return planning.OfferOf(d).FormatsAll
	}
	return slices.Contains(sanitizeCommands, command)
}
