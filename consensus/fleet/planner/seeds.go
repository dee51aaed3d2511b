package planner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// cloud-init takes its first-boot data from whichever volume labelled cidata has the last name among the
// machine's devices. One on another disk would give the new system an old name, address and key. So a plan
// changes its label, or warns that it does not.

const takesOldSeed = "the new system may take its name, network and keys from there"

// addOldSeeds moves the disks that hold a seed from those that stay untouched to those that are relabelled.
func addOldSeeds(p *wire.Plan, m *planning.Machine, img *planning.Image) {
	if f := img.Facts; f != nil && (f.Config.Ignition() || f.Config == wire.ConfigTalosMetal) {
		return // it reads no seed
	}
	warn := func(format string, args ...any) { p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...)) }
	disks, _ := onePath(m.Inventory.Disks)
	slices.SortStableFunc(disks, bySize)
	var left []string
	for _, d := range disks {
		if slices.ContainsFunc(p.Disks(), func(erased wire.PlanDisk) bool { return erased.DiskID == d.ID() }) {
			continue
		}
		seeds := planning.SeedsOf(d)
		name := fmt.Sprintf("disk %s (%s)", d.Name, d.ID())
		if len(seeds) == 0 && !hasUnlistedSeed(d.Contents) {
			if m.OldAgentWaits && isOneSeedlikeVolume(d.Contents) {
				warn("%s may be labelled cidata, which the waiting agent is too old to tell, and %s; netboot the machine again", name, takesOldSeed)
			}
			continue
		}
		holds := name + " holds old first-boot data" + seedPlaces(seeds)
		if why := whySeedStays(d, disks, m); why != "" {
			warn("%s, and %s: %s", holds, takesOldSeed, why)
			left = append(left, d.ID().String())
			continue
		}
		p.Relabel = append(p.Relabel, wire.SeedDisk{PlanDisk: planning.PlanDisk(d), Seeds: seeds})
		p.Untouched = slices.DeleteFunc(p.Untouched, func(u wire.PlanDisk) bool { return u.DiskID == d.ID() })
		warn("%s: its label is changed from cidata to cidata-old, so that the new system does not take it; nothing else on that disk is changed", holds)
		if m.Inventory.Firmware.Mode == "bios" && d.Contents.OS != "" {
			warn("the BIOS may start the old system on %s, which would then take the new name and keys; put disk %s before it in the boot order", name, p.Erase.Name)
		}
	}
	for _, drive := range m.Inventory.SeedDrives {
		warn("the medium in drive %s holds first-boot data, and %s: eject it before the first boot", drive, takesOldSeed)
		left = append(left, drive)
	}
	if !m.OldAgentWaits {
		p.SeedsLeft = left
	}
}

func isOneSeedlikeVolume(c wire.Contents) bool {
	return len(c.Partitions) == 0 && slices.ContainsFunc(c.Signatures, planning.IsSeedFilesystem)
}

// hasUnlistedSeed reports whether the contents are the record of an install (see written), which has the
// image's partitions only.
func hasUnlistedSeed(c wire.Contents) bool {
	retired := func(p wire.Partition) bool { return strings.EqualFold(p.FSLabel, "cidata-old") }
	return c.Marker != nil && c.Marker.Issued == 0 && !slices.ContainsFunc(c.Partitions, retired)
}

func seedPlaces(seeds []int) string {
	var places []string
	for _, number := range seeds {
		if number > 0 {
			places = append(places, fmt.Sprint("partition ", number))
		}
	}
	if len(places) == 0 {
		return ""
	}
	return " in " + strings.Join(places, " and ")
}

// whySeedStays says why the disk's seed is not relabelled and what to do, or "". all are the machine's disks.
func whySeedStays(d wire.Disk, all []wire.Disk, m *planning.Machine) string {
	const remove = "; remove the disk or change that label before the first boot"
	isTwin := func(other wire.Disk) bool { return other.ID() == d.ID() && other.Name != d.Name }
	isOwnInstall := d.Contents.Marker != nil && d.Contents.Marker.MachineID == m.ID
	switch {
	case planning.Removable(d):
		return "it is removable, so it is left as it is" + remove
	case d.ReadOnly:
		return "it is read-only" + remove
	case planning.Networked(d) && !isOwnInstall:
		return "it is on a storage network, where other machines may use it" + remove
	case !d.ID().Known() || slices.ContainsFunc(all, isTwin):
		return "it cannot be told from another disk" + remove
	case d.Contents.Unreadable != "":
		return "parts of it cannot be read" + remove
	case m.OldAgentWaits:
		return "the agent that has been waiting since before the upgrade cannot relabel it; netboot the machine again"
	}
	return ""
}
