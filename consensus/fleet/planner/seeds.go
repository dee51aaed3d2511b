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

// addOldSeeds moves the disks that hold a seed from those that stay untouched to those that are relabelled.
func addOldSeeds(p *wire.Plan, m *planning.Machine, img *planning.Image) {
	if f := img.Facts; f != nil && (f.Config.Ignition() || f.Config == wire.ConfigTalosMetal) {
		return // it reads no seed
	}
	var disks []wire.Disk
	if slices.ContainsFunc(m.Inventory.Disks, mayHoldSeed) {
		disks, _ = onePath(m.Inventory.Disks)
		slices.SortStableFunc(disks, bySize)
	}
	var left []string
	var warnings []*wire.Finding // of seeds that stay
	for _, d := range disks {
		if slices.ContainsFunc(p.Disks(), func(erased wire.PlanDisk) bool { return erased.DiskID == d.ID() }) {
			continue
		}
		seeds := planning.SeedsOf(d)
		if len(seeds) == 0 && !hasUnlistedSeed(d.Contents) {
			continue
		}
		if why := whySeedStays(d, disks, m); why != nil {
			warnings = append(warnings, found("old_seed_stays", "name", d.Name, "disk", d.ID(), "partitions", seedPlaces(seeds), "because", why))
			left = append(left, d.ID().String())
			continue
		}
		p.Relabel = append(p.Relabel, wire.SeedDisk{PlanDisk: planning.PlanDisk(d), Seeds: seeds})
		p.Untouched = slices.DeleteFunc(p.Untouched, func(u wire.PlanDisk) bool { return u.DiskID == d.ID() })
		warn(p, found("old_seed_relabelled", "name", d.Name, "disk", d.ID(), "partitions", seedPlaces(seeds)))
		if m.Inventory.Firmware.Mode == "bios" && d.Contents.OS != "" {
			warn(p, found("bios_may_start_other_disk", "disk", d.ID(), "system_disk", p.Erase.DiskID, "machine", m.Name, "disk_flag", flagToErase(d, m)))
		}
	}
	for _, drive := range m.Inventory.SeedDrives {
		warnings = append(warnings, found("seed_in_drive", "drive", drive))
		left = append(left, drive)
	}
	if overrideConfigDrives(p, m, img) {
		return
	}
	warn(p, warnings...)
	p.SeedsLeft = left
}

func mayHoldSeed(d wire.Disk) bool {
	return len(planning.SeedsOf(d)) > 0 || hasUnlistedSeed(d.Contents)
}

// hasUnlistedSeed reports whether the contents are the record of an install (see written), which has the
// image's partitions only. An encrypted seed does not count, since no other OS can read it.
func hasUnlistedSeed(c wire.Contents) bool {
	retired := func(p wire.Partition) bool { return strings.EqualFold(p.FSLabel, "cidata-old") }
	return c.Marker != nil && c.Marker.Issued == 0 && !slices.ContainsFunc(c.Partitions, retired) && !planning.IsEncrypted(c)
}

func seedPlaces(seeds []int) string {
	var places []string
	for _, number := range seeds {
		if number > 0 {
			places = append(places, fmt.Sprint("partition ", number))
		}
	}
	return strings.Join(places, " and ")
}

// whySeedStays says why the disk's seed is not relabelled and what to do, or nil. all are the machine's disks.
func whySeedStays(d wire.Disk, all []wire.Disk, m *planning.Machine) *wire.Finding {
	isTwin := func(other wire.Disk) bool { return other.ID() == d.ID() && other.Name != d.Name }
	isOwnInstall := d.Contents.Marker != nil && d.Contents.Marker.MachineID == m.ID
	switch {
	case planning.Removable(d):
		return found("seed_disk_removable")
	case d.ReadOnly:
		return found("seed_disk_read_only")
	case planning.Networked(d) && !isOwnInstall:
		return found("seed_disk_networked")
	case !d.ID().Known() || slices.ContainsFunc(all, isTwin):
		return found("seed_disk_has_twin")
	case d.Contents.Unreadable != "":
		return found("seed_disk_unreadable")
	}
	return nil
}
