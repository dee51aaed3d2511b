package planner

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// This file explains why the disk that was meant for the OS may not get it. It never changes the choice.

// DiskWarnings is what a review would say about missing disks, for the default rule and an image with the usual
// 512-byte sectors. The machine must have an inventory.
func DiskWarnings(m *planning.Machine) []*wire.Finding {
	findings := hidingControllers(m.Inventory)
	if slices.ContainsFunc(m.Inventory.Disks, func(d wire.Disk) bool { return holdsOldSystem(m, d) }) {
		return findings // its boot disk is known
	}
	img := &planning.Image{Sector: 512}
	fitting := fittingDisks(m, img)
	return append(findings, skippedForSectors(distinctDisks(m.Inventory), fitting[:min(1, len(fitting))], &diskRule{}, img)...)
}

// hidingControllers names the RAID controllers that show no disk, and the controllers that hide NVMe disks.
func hidingControllers(inv *wire.Inventory) (findings []*wire.Finding) {
	for _, h := range sortedHidden(inv) {
		isBehind := func(d wire.Disk) bool { return mayBeBehind(d, h) }
		switch {
		case h.Kind == wire.HiddenRemappedNVMe:
			findings = append(findings, found("nvme_remapped", "controller", h.Name))
		case h.Kind == wire.HiddenRAID && !slices.ContainsFunc(inv.Disks, isBehind):
			findings = append(findings, found("raid_without_disks", "controller", h.Name, "driver", h.Driver))
		}
	}
	return findings
}

// mayBeBehind reports whether the disk can be a virtual disk of the RAID controller, or one that it passes through.
func mayBeBehind(d wire.Disk, controller wire.HiddenStorage) bool {
	if d.Path != "" {
		_, address, _ := strings.Cut(controller.Name, " at ") // see wire.PCIDevice.Name
		return strings.Contains(d.Path, "pci-"+address+"-")
	}
	passesThrough := controller.Driver != "nvme" && controller.Driver != "ahci" // a boot RAID adapter does not
	isSCSI := d.Transport == "scsi" || d.Transport == "sas"
	return planning.OfferOf(d).RAID == controller.Driver || (passesThrough && isSCSI)
}

// sectorWarnings names the disks that the layout's rule would have preferred if they had the image's sector size.
func sectorWarnings(m *planning.Machine, set spec, img *planning.Image, l layout) []*wire.Finding {
	rule, _ := parseDiskRule(set.Disk) // the layout has accepted it
	staysInPlace := l.staysOn(l.system[0]) || (set.Disk == "" && replacesRunningOS(m, set))
	if rule == nil || isNamed(l.system[0], set.Disk) || staysInPlace {
		return nil
	}
	return skippedForSectors(otherDisks(distinctDisks(m.Inventory), slices.Concat(l.data, l.kept)), l.system, rule, img)
}

// skippedForSectors returns at most one finding, about the disks that the rule ranks before a chosen disk.
func skippedForSectors(disks, chosen []wire.Disk, rule *diskRule, img *planning.Image) []*wire.Finding {
	skipped := disksWhere(disks, func(d wire.Disk) bool {
		why := unfit(d, img)
		if why == nil || why.Kind != "other_sectors" || !rule.takes(d) || reserved(d, rule, "") != nil {
			return false
		}
		ranksBefore := func(c wire.Disk) bool { return !equalInSize(d, c) && rule.order(d, c) < 0 }
		return len(chosen) == 0 || slices.ContainsFunc(chosen, ranksBefore)
	})
	if len(skipped) == 0 {
		return nil
	}
	f := found("skipped_for_sectors", "disks", listed(skipped), "sector", skipped[0].LogicalSector, "image_sector", img.Sector)
	f.Hints = append(f.Hints, *sectorHint(img))
	return []*wire.Finding{f}
}
