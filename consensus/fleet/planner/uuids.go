package planner

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// Bootloaders and kernels search all disks for a UUID and use the first match. Every install of an image has the same
// UUIDs, so an old install on another disk may boot instead of the new install, regardless of boot order.

// checkUUIDs refuses a plan that leaves a disk with a UUID of the new system. If that disk cannot be emptied, it
// warns. The plan has to name all disks that it erases.
func checkUUIDs(p *wire.Plan, in planning.Input) error {
	m, img := in.Machine, in.Image
	if img.Facts == nil || len(img.Facts.UUIDs) == 0 {
		return nil
	}
	var clashes, unapproved []*wire.Finding
	var flags []string
	for _, d := range distinctDisks(m.Inventory) {
		if slices.ContainsFunc(p.Disks(), func(erased wire.PlanDisk) bool { return erased.DiskID == d.ID() }) {
			continue
		}
		if mayShareUUIDs(d, img) {
			warn(p, found("uuids_unknown", "disk", d.ID(), "system", d.Contents.OS, "image", img.Name))
		}
		uuid := sharedUUID(d, img.Facts)
		if uuid == "" {
			continue
		}
		clash := found("has_uuid", "disk", d.ID(), "uuid", uuid)
		flag := flagToErase(d, m)
		switch {
		case flag != "":
			clashes, flags = append(clashes, clash), append(flags, flag)
		case in.Approved != nil && !warnsOfUUIDs(in.Approved, d):
			// No hash covers a warning, so only a refusal ends the approval.
			unapproved = append(unapproved, clash)
		default:
			warn(p, found("same_uuids_stay", "disk", d.ID(), "uuid", uuid, "image", img.Name))
		}
	}
	if len(clashes) > 0 {
		return conflict(found("same_uuids", "machine", m.Name, "image", img.Name, "because", clashes, "disk_flags", strings.Join(flags, " ")))
	}
	if len(unapproved) > 0 {
		return conflict(found("same_uuids_unapproved", "machine", m.Name, "image", img.Name, "because", unapproved))
	}
	return nil
}

// sharedUUID returns a name that finds a volume both on the disk and in the new system, as an fstab has it, or "".
// Of several it returns the root's.
func sharedUUID(d wire.Disk, f *wire.ImageFacts) (shared string) {
	for _, own := range f.UUIDs {
		if shared != "" && own.Partition != f.Root {
			continue
		}
		hasUUID := slices.ContainsFunc(d.UUIDs, func(other wire.VolumeUUIDs) bool { return other.UUID == own.UUID })
		hasPartUUID := slices.ContainsFunc(d.UUIDs, func(other wire.VolumeUUIDs) bool { return other.PartUUID == own.PartUUID })
		hasVolume := slices.ContainsFunc(d.UUIDs, func(other wire.VolumeUUIDs) bool { return other.UUID == own.PartUUID })
		switch {
		case own.UUID != "" && hasUUID:
			shared = "UUID=" + own.UUID
		case own.PartUUID != "" && hasVolume: // a placeholder's PARTUUID becomes the UUID of its LUKS volume
			shared = "UUID=" + own.PartUUID
		case own.PartUUID != "" && hasPartUUID && mayUsePartUUID(f, own.Partition):
			shared = "PARTUUID=" + own.PartUUID
		}
	}
	return shared
}

// mayUsePartUUID reports whether the system may search for a partition by its PARTUUID. One that is ready for a
// mirror is known not to.
func mayUsePartUUID(f *wire.ImageFacts, number int) bool {
	isBIOSBoot := func(part wire.Partition) bool { return part.Number == number && part.Type == "BIOS boot" }
	return !f.MirrorReady && !slices.ContainsFunc(f.Partitions, isBIOSBoot)
}

// mayShareUUIDs reports whether a disk whose UUIDs are not known may hold another build of the image. For the
// same build, doubts has a warning.
func mayShareUUIDs(d wire.Disk, img *planning.Image) bool {
	c := d.Contents
	isSameBuild := c.Marker != nil && c.Marker.Image == img.Digest
	return len(d.UUIDs) == 0 && !c.NoHead && c.OS != "" && c.OS == img.Facts.OS && !isSameBuild
}

func warnsOfUUIDs(p *wire.Plan, d wire.Disk) bool {
	return slices.ContainsFunc(p.Findings, func(f wire.Finding) bool {
		return f.Kind == "same_uuids_stay" && f.Args["disk"] == d.ID().String()
	})
}

// flagToErase returns the flag with which lpmos erase takes this disk and no other. It is empty if the disk
// cannot be emptied, or may be another machine's.
func flagToErase(d wire.Disk, m *planning.Machine) string {
	isOwnInstall := d.Contents.Marker != nil && d.Contents.Marker.MachineID == m.ID
	e := emptying{machine: m, all: distinctDisks(m.Inventory)}
	if e.whyUnwritable(d) != nil || d.Contents.Unreadable != "" || planning.Remote(d) && !isOwnInstall {
		return ""
	}
	return "--disk " + soleName(m, d)
}
