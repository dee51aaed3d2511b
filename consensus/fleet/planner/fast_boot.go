package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// A plan's note on its fast boot begins with one of these.
const (
	fastBootNote   = "fast boot: the agent starts the system's kernel"
	noFastBootNote = "no fast boot, so the machine restarts through its firmware: "
)

// FastBootNote takes out of a plan's notes the one that says whether its machine gets a fast boot, so that
// reviews can show it apart. It is empty if none was asked for.
func FastBootNote(p *wire.Plan) (note string, others []string) {
	i := slices.IndexFunc(p.Notes, func(note string) bool {
		return strings.HasPrefix(note, fastBootNote) || strings.HasPrefix(note, noFastBootNote)
	})
	if i < 0 {
		return "", p.Notes
	}
	return p.Notes[i], slices.Concat(p.Notes[:i], p.Notes[i+1:])
}

// planFastBoot gives the plan a fast boot, or says why it has none. What has been learned about the machine's
// model or BMC since an approval changes nothing, since the approval would be void.
func planFastBoot(p *wire.Plan, in planning.Input) {
	m, img, approved := in.Machine, in.Image, in.Approved
	refused := loaderRefused(m.Inventory, img)
	if refused != "" {
		p.Warnings = append(p.Warnings, refused+": the system would not start; switch Secure Boot off in the machine's setup, or use an image with a signed shim")
	}
	why := cmp.Or(refused, imageBarsFastBoot(p, img), machineBarsFastBoot(m, img))
	if why == "" && (approved == nil || approved.FastBoot == nil) {
		why = modelBarsFastBoot(in.Advice)
	}
	if why == "" && approved != nil && approved.FastBoot == nil {
		why = "the plan was approved without one"
	}
	if why != "" {
		p.Notes = append(p.Notes, noFastBootNote+why)
		return
	}
	p.FastBoot, p.RestartIfSilent = img.Facts.Entry, in.Advice.UsableBMC
	if approved != nil {
		p.RestartIfSilent = approved.RestartIfSilent
	}
	ifSilent := "somebody has to restart it, since it has no usable BMC"
	if p.RestartIfSilent {
		ifSilent = "it is restarted once through its BMC, without a shutdown"
	}
	p.Notes = append(p.Notes, fastBootNote+fmt.Sprintf(" (%s) without a restart through the firmware; if the machine then stays silent for %s, %s",
		p.FastBoot.Kernel.Path, plain.Minutes(planning.FastBootSilence), ifSilent))
}

// loaderRefused says why Secure Boot will not start the image's loader, or "". After a fast boot, such a
// system would run once and never start again.
func loaderRefused(inv *wire.Inventory, img *planning.Image) string {
	f := img.Facts
	switch {
	case !inv.Firmware.SecureBoot || f == nil || f.Entry == nil || !f.UEFI:
		return ""
	case len(f.LoaderSigners) == 0:
		return "Secure Boot is on, and the loader of image " + img.Name + " is not signed"
	case !shareName(f.LoaderSigners, planning.Trusted) && !shareName(f.LoaderSigners, inv.BootKeys):
		return "Secure Boot is on, and the loader of image " + img.Name + " is signed by " + strings.Join(f.LoaderSigners, ", ") + ", which the firmware does not trust"
	}
	return ""
}

// imageBarsFastBoot says why no machine can start the image that way, or "". A system that cannot report
// could not be told from one that hangs. One of which that is not known may try.
func imageBarsFastBoot(p *wire.Plan, img *planning.Image) string {
	f := img.Facts
	switch {
	case f == nil || f.Entry == nil && f.NoEntry == "":
		return "the loader of image " + img.Name + " has not been looked at yet"
	case f.Config.Ignition() || f.Config.Talos():
		return "image " + img.Name + " needs its own loader for its first boot"
	case f.Entry == nil:
		return "it is not known what the loader of image " + img.Name + " starts (" + f.NoEntry + ")"
	case f.Config.Silent() || p.Layout.NoSeed:
		return "the system of image " + img.Name + " cannot report that it is up"
	}
	return ""
}

// machineBarsFastBoot says why this machine cannot start the image's kernel that way, or "".
func machineBarsFastBoot(m *planning.Machine, img *planning.Image) string {
	f, inv := img.Facts, m.Inventory
	switch {
	case f == nil || f.Entry == nil:
		return ""
	case inv.CPU.Arch == "arm64": // Debian builds it without CONFIG_KEXEC_FILE
		return "the agent's kernel for arm64 cannot start another one"
	case m.OldAgentWaits:
		return "its agent has been waiting since before the upgrade (netboot the machine again)"
	case inv.Firmware.Mode == "uefi" && !f.UEFI, inv.Firmware.Mode == "bios" && !f.BIOS:
		return "image " + img.Name + " has no loader for this firmware, so its system would run only once"
	case !inv.Firmware.SecureBoot:
		return ""
	case len(f.Entry.Signers) == 0:
		return "Secure Boot is on, and the kernel of image " + img.Name + " is not signed"
	// The agent's kernel asks its own keyring, and then the one that it has filled from db and MOK.
	case !slices.Contains(f.Entry.Signers, agentKernelCA) && !shareName(f.Entry.Signers, inv.BootKeys):
		return "Secure Boot is on, and the kernel of image " + img.Name + " is signed by " + strings.Join(f.Entry.Signers, ", ") + ", which neither the firmware nor the agent's kernel trusts"
	}
	return ""
}

func shareName(a, b []string) bool {
	return slices.ContainsFunc(a, func(name string) bool { return slices.Contains(b, name) })
}

// modelBarsFastBoot names the machine of the same model on which a fast boot has hung, or returns "".
func modelBarsFastBoot(a planning.Advice) string {
	if a.HungOn == "" {
		return ""
	}
	return "one has hung on this model (" + a.HungModel + "), on machine " + a.HungOn + "; to try again: lpmos machine release " + a.HungOn
}
