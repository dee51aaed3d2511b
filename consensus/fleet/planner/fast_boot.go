package planner

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// planFastBoot gives the plan a fast boot, or says why it has none. What has been learned about the machine's
// model or BMC since an approval changes nothing, since the approval would be void.
func planFastBoot(p *wire.Plan, in planning.Input) {
	m, img, approved := in.Machine, in.Image, in.Approved
	why := barsFastBoot(p, m, img)
	if why == nil && (approved == nil || approved.FastBoot == nil) {
		why = modelBarsFastBoot(in.Advice)
	}
	if why == nil && approved != nil && approved.FastBoot == nil {
		why = found("approved_without_fast_boot")
	}
	if why != nil {
		note(p, found("no_fast_boot", "because", why))
		return
	}
	canAsk := !in.Advice.Relayed && canAskSystem(p, m, in.Advice.Reach)
	p.FastBoot, p.RestartIfSilent = img.Facts.Entry, in.Advice.UsableBMC && canAsk
	if approved != nil {
		p.RestartIfSilent = approved.RestartIfSilent
	}
	if in.Advice.Relayed {
		note(p, found("fast_boot_relayed", "kernel", p.FastBoot.Kernel.Path))
		return
	}
	ifSilent := found("restarted_by_hand")
	switch {
	case p.RestartIfSilent:
		ifSilent = found("restarted_by_bmc")
	case in.Advice.UsableBMC && !canAsk:
		ifSilent = found("not_reset_unasked")
	}
	note(p, found("fast_boot", "kernel", p.FastBoot.Kernel.Path, "silence", plain.Minutes(planning.FastBootSilence), "because", ifSilent))
}

// CouldFastBoot reports whether a plan that installs the input's image would get a fast boot on request.
func CouldFastBoot(p *wire.Plan, in planning.Input) bool {
	return barsFastBoot(p, in.Machine, in.Image) == nil && modelBarsFastBoot(in.Advice) == nil
}

// barsFastBoot says why this machine cannot start this image that way, or nil.
func barsFastBoot(p *wire.Plan, m *planning.Machine, img *planning.Image) *wire.Finding {
	// If the firmware rejects the bootloader, the OS would run once and never boot again.
	return cmp.Or(bootChainRefused(m.Inventory, img), imageBarsFastBoot(p, img), machineBarsFastBoot(m, img))
}

// canAskSystem reports whether a node can ask at an address of the plan. If not, silence shows nothing. Where
// that is not known yet, the node that watches the machine finds out.
func canAskSystem(p *wire.Plan, m *planning.Machine, reach *planning.Reach) bool {
	if reach == nil {
		return true
	}
	at := AddressesOf(p, m.Inventory.NICs, m.AgentMAC)
	return (at.AsAgent && reach.Agent.Is4() && reach.Covers(reach.Agent)) || slices.ContainsFunc(at.Static, reach.Covers)
}

// imageBarsFastBoot says why no machine can start the image that way, or nil. A system that cannot report
// could not be told from one that hangs. One of which that is not known may try.
func imageBarsFastBoot(p *wire.Plan, img *planning.Image) *wire.Finding {
	f := img.Facts
	switch {
	case f == nil || f.Entry == nil && f.NoEntry == "":
		return found("loader_not_examined", "image", img.Name)
	case f.Config.Ignition() || f.Config.Talos():
		return found("needs_own_loader", "image", img.Name)
	case f.Entry == nil:
		return found("boot_entry_unknown", "image", img.Name, "note", f.NoEntry)
	case f.Config.Silent() || p.Layout.NoSeed:
		return found("system_cannot_report", "image", img.Name)
	}
	return nil
}

// machineBarsFastBoot says why this machine cannot start the image's kernel that way, or nil.
func machineBarsFastBoot(m *planning.Machine, img *planning.Image) *wire.Finding {
	f, inv := img.Facts, m.Inventory
	switch {
	case f == nil || f.Entry == nil:
		return nil
	case inv.CPU.Arch == "arm64": // Debian builds it without CONFIG_KEXEC_FILE
		return found("no_kexec_on_arm64")
	case inv.Firmware.Mode == "uefi" && !f.UEFI, inv.Firmware.Mode == "bios" && !f.BIOS:
		return found("no_loader_for_firmware", "image", img.Name)
	case !inv.Firmware.SecureBoot:
		return nil
	case len(f.Entry.Signers) == 0:
		return found("kernel_unsigned", "image", img.Name)
	// The agent's kernel asks its own keyring, and then the one that it has filled from db and MOK.
	case !slices.Contains(f.Entry.Signers, agentKernelCA) && !shareName(f.Entry.Signers, inv.BootKeys):
		return found("kernel_untrusted", "image", img.Name, "signers", strings.Join(f.Entry.Signers, ", "))
	}
	return nil
}

func shareName(a, b []string) bool {
	return slices.ContainsFunc(a, func(name string) bool { return slices.Contains(b, name) })
}

// modelBarsFastBoot names the machine of the same model on which a fast boot has hung, or returns nil.
func modelBarsFastBoot(a planning.Advice) *wire.Finding {
	if a.HungOn == "" {
		return nil
	}
	return found("model_has_hung", "model", a.HungModel, "machine", a.HungOn)
}
