package planner

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// bootCheck predicts whether an image's OS will boot and reach the network on a machine. A running agent proves little,
// because the agent has its own bootloader, kernel and firmware files.
type bootCheck struct {
	m   *planning.Machine
	img *planning.Image

	obstacles []*wire.Finding // why it will not
	unknowns  []*wire.Finding // why that cannot be told
	warnings  []*wire.Finding // what it would come back without
}

// addVerdict gives a plan its verdict.
func addVerdict(p *wire.Plan, m *planning.Machine, set settings.Settings, img *planning.Image) {
	if img.Facts == nil {
		return
	}
	o := checkBoot(m, set, img, disksInUse(p))
	switch {
	case len(o.obstacles) > 0:
		warn(p, o.verdict())
	case img.Facts.IsSample():
	case img.Facts.Version >= 3 || img.Facts.Unchecked != "": // nodes are about to look at older facts again
		note(p, o.verdict())
	}
	warn(p, o.warnings...)
}

// Fits returns the verdict that an install without settings would get, whatever the machine is doing now.
func Fits(m *planning.Machine, img *planning.Image) *wire.Finding {
	switch {
	case m.Inventory == nil:
		return found("could_not_tell", "because", found("hardware_unknown"))
	case img.Facts == nil:
		return found("could_not_tell", "because", found("loader_not_examined", "image", img.Name))
	}
	if why := missingTPM(m, img); why != nil {
		return found("will_not_come_back", "because", why)
	}
	p, err := planInstall(m, spec{}, img)
	if err == nil {
		return checkBoot(m, settings.Settings{}, img, disksInUse(&p)).verdict()
	}
	refusal := asRefused(err).finding
	if refusal.Kind == "other_architecture" {
		return found("will_not_come_back", "because", refusal)
	}
	o := checkBoot(m, settings.Settings{}, img, nil)
	o.unknown(refusal)
	return o.verdict()
}

func checkBoot(m *planning.Machine, set settings.Settings, img *planning.Image, disks []diskInUse) *bootCheck {
	o := &bootCheck{m: m, img: img}
	o.checkLoader()
	o.checkProcessor()
	switch {
	case img.Facts.Unchecked != "":
		o.unknown(found("drivers_unchecked", "image", img.Name, "note", img.Facts.Unchecked))
	case len(img.Facts.Drivers) == 0:
		o.unknown(found("devices_unchecked", "image", img.Name))
	}
	o.checkDisks(disks)
	o.checkCards(set)
	return o
}

func (o *bootCheck) obstacle(f *wire.Finding) { o.obstacles = append(o.obstacles, f) }

func (o *bootCheck) unknown(f *wire.Finding) { o.unknowns = append(o.unknowns, f) }

func (o *bootCheck) verdict() *wire.Finding {
	switch {
	case len(o.obstacles) > 0:
		return found("will_not_come_back", "because", withoutRepeatedHints(o.obstacles))
	case len(o.unknowns) > 0:
		return found("could_not_tell", "because", withoutRepeatedHints(o.unknowns))
	}
	return found("will_come_back")
}

// withoutRepeatedHints leaves a hint to the last of the reasons that share it.
func withoutRepeatedHints(reasons []*wire.Finding) []*wire.Finding {
	given := map[string]bool{}
	for _, reason := range slices.Backward(reasons) {
		reason.Hints = slices.DeleteFunc(reason.Hints, func(hint wire.Finding) bool { return given[hint.Kind] })
		for _, hint := range reason.Hints {
			given[hint.Kind] = true
		}
	}
	return reasons
}

func (o *bootCheck) checkLoader() {
	f, firmware, name := o.img.Facts, o.m.Inventory.Firmware, o.img.Name
	switch {
	case firmware.Mode == "uefi" && !f.UEFI:
		o.obstacle(found("no_uefi_loader", "image", name))
	case firmware.Mode == "bios" && !f.BIOS:
		o.obstacle(found("no_bios_loader", "image", name))
	default:
		o.needOneOf([]support{bootChainSupport(o.m.Inventory, o.img)})
	}
}
