package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// layOut says what becomes of the image's partitions on the disk.
func layOut(p *wire.Plan, want settings.Settings, img *planning.Image) {
	f := img.Facts
	if f == nil { // imported without facts, or a profile
		p.Layout.GrowRoot = !want.KeepRoot
		return
	}
	if f.NoSeed != "" {
		p.Layout.NoSeed = true
		warn(p, found("no_room_for_seed", "image", img.Name, "note", f.NoSeed))
	}
	at := slices.IndexFunc(f.Partitions, func(part wire.Partition) bool { return part.Number == cmp.Or(f.Var, f.Root) })
	if cmp.Or(f.Var, f.Root) == 0 || at < 0 {
		note(p, found("nothing_grows", "note", f.Fixed))
		return
	}
	root := f.Partitions[at]
	room := p.Erase.SizeBytes
	if mirror := planning.PlannedMirror(p); mirror != nil {
		room = min(room, mirror.Second.SizeBytes)
	}
	grown := wire.SeedStart(room, f.Table, p.Erase.LogicalSector) - root.StartBytes
	switch {
	case want.KeepRoot:
		note(p, found("root_stays", "partition", partition(root), "size", plain.Bytes(root.SizeBytes)))
	case grown <= root.SizeBytes:
		note(p, found("root_has_no_room", "partition", partition(root), "size", plain.Bytes(root.SizeBytes)))
	default:
		p.Layout.GrowRoot = true
		p.Layout.Grow = &wire.Growth{Partition: root.Number, FromBytes: root.SizeBytes, ToBytes: grown}
		note(p, found("root_grows", "partition", partition(root), "size", plain.Bytes(root.SizeBytes), "grown", plain.Bytes(grown)))
	}
}

// partition names a partition of an image: "partition 1 (ext4 cloudimg-rootfs)".
func partition(p wire.Partition) string {
	what := cmp.Or(p.Filesystem, p.Type) + " " + cmp.Or(p.FSLabel, p.Label)
	return fmt.Sprintf("partition %d (%s)", p.Number, strings.TrimSpace(what))
}

// doubts lists reasons why the system might not boot on this machine.
func doubts(m *planning.Machine, p *wire.Plan, img *planning.Image) (out []*wire.Finding) {
	add := func(f *wire.Finding) { out = append(out, f) }
	inv := m.Inventory
	if img.Arch == "" && inv.CPU.Arch == "arm64" {
		// Unmarked images are usually for x86, but some are for arm64, so only warn.
		add(found("architecture_unknown", "image", img.Name))
	}
	for _, d := range p.Untouched {
		if k := d.Contents.Marker; k != nil && k.Image == img.Digest {
			add(found("same_image_stays", "name", d.Name, "disk", d))
		}
	}
	f := img.Facts
	if f == nil {
		return out
	}
	switch {
	case inv.Firmware.Mode == "uefi" && !f.UEFI:
		add(found("no_uefi_loader", "image", img.Name))
	case inv.Firmware.Mode == "bios" && !f.BIOS:
		add(found("no_bios_loader", "image", img.Name))
	}
	if label := rootLabel(f); label != "" {
		for _, d := range p.Untouched {
			same := func(part wire.Partition) bool { return part.FSLabel == label }
			if k := d.Contents.Marker; (k == nil || k.Image != img.Digest) && slices.ContainsFunc(d.Contents.Partitions, same) {
				add(found("same_root_label", "name", d.Name, "disk", d, "label", label, "image", img.Name))
			}
		}
	}
	return append(out, lacking(inv, p, f, img)...)
}

// rootLabel is the label of the image's root file system, if it is known.
func rootLabel(f *wire.ImageFacts) string {
	for _, part := range f.Partitions {
		if part.Number == f.Root || slices.Contains(f.Mounts, wire.ImageMount{Partition: part.Number, Path: "/"}) {
			return part.FSLabel
		}
	}
	return ""
}

// lacking names the drivers that the image's kernel would need on this machine and
// does not have: kernels for clouds leave out most.
func lacking(inv *wire.Inventory, p *wire.Plan, f *wire.ImageFacts, img *planning.Image) (out []*wire.Finding) {
	lacks := func(driver string) bool { return driver != "" && slices.Contains(f.Lacks, driver) }
	for _, d := range disksInUse(p) {
		if driver := controller(inv, d.DiskID); lacks(driver) {
			out = append(out, found("image_lacks_disk_driver", "image", img.Name, "kernel", f.Kernel, "name", d.Name, "driver", driver, "holds", d.holds))
		}
	}
	var cards []string
	works := false
	for _, n := range inv.Cards() {
		if lacks(n.Driver) {
			cards = append(cards, n.Name+" ("+n.Driver+")")
		} else if n.Link {
			works = true
		}
	}
	if len(cards) > 0 {
		lack := found("image_lacks_card_driver", "image", img.Name, "kernel", f.Kernel, "cards", strings.Join(cards, ", "))
		if !works {
			lack = found("image_lacks_network", "image", img.Name, "kernel", f.Kernel, "cards", strings.Join(cards, ", "))
		}
		out = append(out, lack)
	}
	return out
}

// controller is the driver of what the disk is attached to.
func controller(inv *wire.Inventory, id wire.DiskID) string {
	for _, d := range inv.Disks {
		if d.ID() != id {
			continue
		}
		// "pci-0000:00:1f.2-ata-1" names the controller by its address; of several the
		// last is the nearest to the disk.
		driver := ""
		for _, part := range strings.Split(d.Path, "-") {
			for _, dev := range inv.PCI {
				if dev.Address == part {
					driver = dev.Driver
				}
			}
		}
		return driver
	}
	return ""
}

// diskInUse is a disk that the installed system has to find, and what for.
type diskInUse struct {
	wire.PlanDisk
	holds string
}

func disksInUse(p *wire.Plan) (disks []diskInUse) {
	if p.Storage == nil {
		return []diskInUse{{p.Erase, "its root"}}
	}
	for _, d := range planning.SystemDisksOf(p) {
		holds := "its root"
		if p.Storage.Mirror != nil {
			holds = "that half of its mirror"
		}
		disks = append(disks, diskInUse{d, holds})
	}
	all := slices.Concat(p.AlsoErase, p.Untouched)
	for _, set := range p.Storage.Data {
		for _, part := range set.Parts {
			at := slices.IndexFunc(all, func(d wire.PlanDisk) bool { return d.DiskID == part.Disk })
			disks = append(disks, diskInUse{all[at], "that data disk"})
		}
	}
	return disks
}
