package oldplanner

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// Planning at level 0. Older nodes must get the same plan and the same errors from the same log, so
// neither may change.

// spanningLevel0 are signatures of storage that may span disks.
var spanningLevel0 = []string{"vmfs", "gpfs", "zfs", "ceph", "lvm2", "md", "bcache", "luks"}

// planLevel0 is MakePlan of level 0.
func planLevel0(m *planning.Machine, spec spec, img *planning.Image) (wire.Plan, error) {
	if m.Inventory == nil {
		return wire.Plan{}, conflict(found("not_reported", "machine", m.Name))
	}
	cpu := m.Inventory.CPU.Arch
	if img.Arch != "" && cpu != "" && img.Arch != cpu {
		return wire.Plan{}, conflict(found("other_architecture", "image", img.Name, "image_arch", img.Arch, "machine", m.Name, "machine_arch", cpu))
	}
	disk, warnings, err := chooseDiskLevel0(m.Inventory.Disks, spec.Disk, img)
	if err != nil {
		return wire.Plan{}, err
	}
	if img.Arch == "" && cpu == "arm64" {
		// Unmarked images are usually for x86, but some are for arm64, so only warn.
		warnings = append(warnings, found("architecture_unknown", "image", img.Name))
	}
	p := wire.Plan{
		MachineID:     m.ID,
		SystemUUID:    m.UUID,
		SystemSerial:  m.Serial,
		MACs:          m.Inventory.AllMACs(),
		InventoryHash: m.InventoryHash,
		Erase:         planning.PlanDisk(disk),
		Image:         wire.PlanImage{Name: img.Name, Digest: img.Digest, SizeBytes: img.SizeBytes},
		Layout:        wire.Layout{GrowRoot: !spec.KeepRoot},
		FirstBoot: wire.FirstBoot{
			Hostname:      cmp.Or(spec.Hostname, m.Name),
			SSHKeys:       spec.SSHKeys,
			NetworkConfig: spec.NetworkConfig,
			UserData:      spec.UserData,
		},
		Untouched: []wire.PlanDisk{},
	}
	warn(&p, warnings...)
	for _, d := range m.Inventory.Disks {
		if d.ID() != disk.ID() {
			p.Untouched = append(p.Untouched, planning.PlanDisk(d))
		}
	}
	slices.SortFunc(p.Untouched, func(a, b wire.PlanDisk) int {
		return strings.Compare(a.WWN+"/"+a.Serial, b.WWN+"/"+b.Serial)
	})
	return p, nil
}

// chooseDiskLevel0 finds the one disk to erase. A name must match exactly one disk;
// without a name the smallest that fits is taken, never one that is removable,
// unreadable, on a storage network or part of storage that spans disks. A read-only disk, and one that
// cannot be told from another, is not written at all.
func chooseDiskLevel0(disks []wire.Disk, want string, img *planning.Image) (wire.Disk, []*wire.Finding, error) {
	var fit []wire.Disk
	var why []*wire.Finding
	named, count := 0, map[wire.DiskID]int{}
	for _, d := range disks {
		count[d.ID()]++
		if matches(d, want) {
			named++
		}
	}
	if named > 1 {
		return wire.Disk{}, nil, invalid("disk", found("disk_name_ambiguous", "count", named, "name", want))
	}
	for _, d := range disks {
		reason := unfitLevel0(d, want, img)
		if reason == nil && count[d.ID()] > 1 {
			reason = found("disk_has_twin")
		}
		if reason != nil {
			if want == "" || matches(d, want) {
				why = append(why, passOver(d, reason))
			}
			continue
		}
		fit = append(fit, d)
	}
	if len(fit) == 0 {
		if want == "" {
			return wire.Disk{}, nil, conflict(found("no_disk_fits", "image", img.Name, "because", why))
		}
		if len(why) == 0 {
			return wire.Disk{}, nil, invalid("disk", found("no_disk_named_level0", "name", want))
		}
		return wire.Disk{}, nil, conflict(found("named_disk_unfit", "name", want, "image", img.Name, "because", why))
	}
	if want != "" {
		return fit[0], cautions(fit[0], thisDisk, spansLevel0(fit[0])), nil
	}
	slices.SortStableFunc(fit, func(a, b wire.Disk) int {
		return cmp.Or(cmp.Compare(a.SizeBytes, b.SizeBytes), strings.Compare(a.WWN+"/"+a.Serial, b.WWN+"/"+b.Serial))
	})
	var warnings []*wire.Finding
	if len(fit) > 1 {
		warnings = append(warnings, found("chosen_by_default", "which", "smallest", "count", len(fit), "disk", fit[0].ID()))
	}
	return fit[0], warnings, nil
}

func unfitLevel0(d wire.Disk, want string, img *planning.Image) *wire.Finding {
	switch {
	case want != "" && !matches(d, want):
		return found("not_named")
	case d.ReadOnly:
		return found("read_only")
	case !d.ID().Known():
		return found("unidentified_level0")
	case img.SizeBytes > d.SizeBytes || d.SizeBytes-img.SizeBytes < planning.SeedBytes:
		return found("too_small", "size", plain.Bytes(d.SizeBytes), "needed", plain.Bytes(img.SizeBytes+planning.SeedBytes))
	case img.Sector != 0 && d.LogicalSector != 0 && d.LogicalSector != img.Sector:
		return found("other_sectors", "sector", d.LogicalSector, "image_sector", img.Sector)
	}
	if want != "" {
		return nil
	}
	if d.Removable || d.Transport == "usb" {
		return found("removable")
	}
	if planning.Networked(d) {
		return found("networked")
	}
	if g := spansLevel0(d); g != "" {
		return found("holds_spanning", "storage", g)
	}
	if d.Contents.Unreadable != "" {
		return found("unreadable", "error", d.Contents.Unreadable)
	}
	return nil
}

func spansLevel0(d wire.Disk) string {
	for _, s := range d.Contents.Signatures {
		if slices.Contains(spanningLevel0, s) {
			return s
		}
	}
	for _, p := range d.Contents.Partitions {
		if slices.Contains(spanningLevel0, p.Filesystem) {
			return p.Filesystem
		}
	}
	return ""
}

func matches(d wire.Disk, want string) bool {
	return want != "" && (strings.EqualFold(d.Serial, want) || strings.EqualFold(d.WWN, want))
}
