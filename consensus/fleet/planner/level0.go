package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// Planning at level 0. Older nodes must get the same plan and the same errors from the same log, so
// neither may change.

// spanningLevel0 are signatures of storage that may span disks.
var spanningLevel0 = []string{"vmfs", "gpfs", "zfs", "ceph", "lvm2", "md", "bcache", "luks"}

// planLevel0 is MakePlan of level 0.
func planLevel0(m *planning.Machine, spec spec, img *planning.Image) (wire.Plan, error) {
	if m.Inventory == nil {
		return wire.Plan{}, refusal.New(refusal.Conflict, "machine %s has not reported its disks yet", m.Name)
	}
	cpu := m.Inventory.CPU.Arch
	if img.Arch != "" && cpu != "" && img.Arch != cpu {
		return wire.Plan{}, refusal.New(refusal.Conflict, "image %s is for %s machines and %s is an %s machine: it would not start", img.Name, img.Arch, m.Name, cpu)
	}
	disk, warnings, err := chooseDiskLevel0(m.Inventory.Disks, spec.Disk, img)
	if err != nil {
		return wire.Plan{}, err
	}
	if img.Arch == "" && cpu == "arm64" {
		// Unmarked images are usually for x86, but some are for arm64, so only warn.
		warnings = append(warnings, fmt.Sprintf("the partition table of image %s does not say which processor it is for, and this is an arm64 machine", img.Name))
	}
	p := wire.Plan{
		MachineID:     m.ID,
		SystemUUID:    m.UUID,
		SystemSerial:  m.Serial,
		MACs:          m.Inventory.MACs(),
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
		Warnings:  warnings,
	}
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
func chooseDiskLevel0(disks []wire.Disk, want string, img *planning.Image) (wire.Disk, []string, error) {
	var fit []wire.Disk
	var why []string
	named, count := 0, map[wire.DiskID]int{}
	for _, d := range disks {
		count[d.ID()]++
		if matches(d, want) {
			named++
		}
	}
	if named > 1 {
		return wire.Disk{}, nil, refusal.Field("disk", "%d disks of this machine answer to %q; give the other of serial and WWN", named, want)
	}
	for _, d := range disks {
		reason := unfitLevel0(d, want, img)
		if reason == "" && count[d.ID()] > 1 {
			reason = "another disk has the same serial, WWN and size, so they could be mistaken for each other"
		}
		if reason != "" {
			if want == "" || matches(d, want) {
				why = append(why, fmt.Sprintf("%s %s: %s", d.Name, d.ID(), reason))
			}
			continue
		}
		fit = append(fit, d)
	}
	if len(fit) == 0 {
		what := "no disk can take image " + img.Name
		if want != "" {
			what = fmt.Sprintf("disk %q cannot take image %s", want, img.Name)
			if len(why) == 0 {
				return wire.Disk{}, nil, refusal.Field("disk", "no disk of this machine has serial or WWN %q", want)
			}
		}
		if len(why) > 0 {
			what += " (" + strings.Join(why, "; ") + ")"
		}
		return wire.Disk{}, nil, refusal.New(refusal.Conflict, "%s", what)
	}
	if want != "" {
		return fit[0], cautions(fit[0], spansLevel0(fit[0])), nil
	}
	slices.SortStableFunc(fit, func(a, b wire.Disk) int {
		return cmp.Or(cmp.Compare(a.SizeBytes, b.SizeBytes), strings.Compare(a.WWN+"/"+a.Serial, b.WWN+"/"+b.Serial))
	})
	var warnings []string
	if len(fit) > 1 {
		warnings = append(warnings, fmt.Sprintf("no disk selected; the smallest of %d that fit will be used: %s", len(fit), fit[0].ID()))
	}
	return fit[0], warnings, nil
}

func unfitLevel0(d wire.Disk, want string, img *planning.Image) string {
	switch {
	case want != "" && !matches(d, want):
		return "not the disk that was named"
	case d.ReadOnly:
		return "read-only"
	case !d.ID().Known():
		return "has neither serial nor WWN, so it could be mistaken for another"
	case img.SizeBytes > d.SizeBytes || d.SizeBytes-img.SizeBytes < planning.SeedBytes:
		return fmt.Sprintf("too small: %s, needs %s", plain.Bytes(d.SizeBytes), plain.Bytes(img.SizeBytes+planning.SeedBytes))
	case img.Sector != 0 && d.LogicalSector != 0 && d.LogicalSector != img.Sector:
		return fmt.Sprintf("has sectors of %d bytes, the image is made for %d", d.LogicalSector, img.Sector)
	}
	if want != "" {
		return ""
	}
	if d.Removable || d.Transport == "usb" {
		return "removable; name it to use it"
	}
	if planning.Networked(d) {
		return "on a storage network, where other machines may use it; name it to use it"
	}
	if g := spansLevel0(d); g != "" {
		return "holds " + g + "; name it to use it"
	}
	if d.Contents.Unreadable != "" {
		return "could not be read (" + d.Contents.Unreadable + "); name it to use it"
	}
	return ""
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
