package planner

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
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
	if planning.OfferOf(d).TCG {
		return "", conflict(found("disk_locked_by_tcg", "disk", diskLabel(d), "machine", e.machine.Name))
	}
	if planning.OfferOf(d).Locked {
		return "", conflict(found("disk_locked", "disk", diskLabel(d), "machine", e.machine.Name))
	}
	if e.command != "" {
		if why := e.whyNotChosen(d); why != nil {
			return "", conflict(found("cannot_take_command", "disk", diskLabel(d), "machine", e.machine.Name, "command", e.command, "because", why))
		}
		return e.command, nil
	}
	switch e.method {
	case wire.EraseQuick:
		return wire.CommandSignatures, nil
	case wire.EraseClear:
		return e.clearCommand(d), nil
	}
	if why := e.whyNoSanitize(d); why != nil {
		return "", conflict(found("cannot_be_purged", "disk", diskLabel(d), "machine", e.machine.Name, "because", why))
	}
	return bestOffered(d, sanitizeCommands), nil
}

// fallbackFor names what is done if a disk does not carry out the command. An overwrite would not achieve a purge,
// and an older agent would get another hash of the plan.
func (e *emptying) fallbackFor(command wire.EraseCommand) wire.EraseCommand {
	if e.method != wire.EraseClear || !command.IsDisksOwn() || e.machine.Inventory.Version < wire.VersionHidden {
		return ""
	}
	return wire.CommandOverwrite
}

// whyNotChosen returns why the erase command that the user chose cannot be used on the disk, or nil.
func (e *emptying) whyNotChosen(d wire.Disk) *wire.Finding {
	offer, kept := planning.OfferOf(d), e.keptNamespaces(d)
	offered := []string{string(wire.CommandOverwrite)}
	for _, command := range slices.Concat(formatCommands, sanitizeCommands) {
		if slices.Contains(offer.Commands, command) && !isIndirect(d) {
			offered = append(offered, string(command))
		}
	}
	switch {
	case !slices.Contains(offered, string(e.command)):
		return found("command_not_offered", "offered", strings.Join(offered, ", "))
	case offer.Frozen && e.command.Method() == wire.ErasePurge:
		return found("is_frozen")
	case takesDevice(d, e.command) && len(kept) > 0:
		return found("command_takes_device", "disk", diskLabel(kept[0]))
	}
	return nil
}

// isIndirect reports whether something stands before the disk that may drop or fake a command.
func isIndirect(d wire.Disk) bool {
	return planning.OfferOf(d).RAID != "" || planning.Remote(d) || d.Transport == "usb"
}

func (e *emptying) clearCommand(d wire.Disk) wire.EraseCommand {
	offer := planning.OfferOf(d)
	if isIndirect(d) {
		return wire.CommandOverwrite
	}
	// Whoever names disks has not asked for the detached namespaces, and clear can do without taking them.
	sparesDetached := e.named && len(e.detachedOf(d)) > 0
	if e.whyNoSanitize(d) == nil && !sparesDetached {
		return bestOffered(d, sanitizeCommands)
	}
	mayTakeDevice := len(e.keptNamespaces(d)) == 0 && !sparesDetached
	format := bestOffered(d, formatCommands)
	if format != "" && (!offer.FormatsAll || mayTakeDevice) {
		return format
	}
	return wire.CommandOverwrite
}

// whyNoSanitize says why the disk cannot be sanitized in this plan and what to do, or nil.
func (e *emptying) whyNoSanitize(d wire.Disk) *wire.Finding {
	offer, kept := planning.OfferOf(d), e.keptNamespaces(d)
	switch {
	case e.machine.Inventory.Version < 2:
		return found("offer_unknown")
	case offer.RAID != "":
		return found("behind_raid_controller", "driver", offer.RAID)
	case planning.Remote(d):
		return found("not_in_machine")
	case offer.Frozen:
		return found("frozen")
	case bestOffered(d, sanitizeCommands) == "":
		return found("no_sanitize")
	case len(kept) > 0:
		return found("sanitize_takes_device", "disk", diskLabel(kept[0]))
	}
	return nil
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
