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
func layOut(p *wire.Plan, m *planning.Machine, want settings.Settings, img *planning.Image) {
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
		keepRoot(p, m, img, root)
	case grown <= root.SizeBytes:
		note(p, found("root_has_no_room", "partition", partition(root), "size", plain.Bytes(root.SizeBytes)))
	default:
		p.Layout.GrowRoot = true
		p.Layout.Grow = &wire.Growth{Partition: root.Number, FromBytes: root.SizeBytes, ToBytes: grown}
		note(p, found("root_grows", "partition", partition(root), "size", plain.Bytes(root.SizeBytes), "grown", plain.Bytes(grown)))
	}
}

// keepRoot holds the partition's size against the system's own growing, or says that it cannot.
func keepRoot(p *wire.Plan, m *planning.Machine, img *planning.Image, root wire.Partition) {
	f, size := img.Facts, plain.Bytes(root.SizeBytes)
	mayGrow := func(why *wire.Finding) {
		warn(p, found("root_may_grow", "partition", partition(root), "size", size, "because", why))
	}
	growsEarly := f.Config != wire.ConfigNone // unless its initramfs shows otherwise
	if f.Initramfs != nil {
		growsEarly = f.Initramfs.GrowsRoot
	}
	needsFence := growsEarly || f.Config == wire.ConfigCloudInit && p.Layout.NoSeed
	switch {
	case f.Version == 0, f.IsSample():
	case f.Var != 0 || planning.PlannedMirror(p) != nil: // growpart grows only a root on a plain partition
	case m.Inventory.Version < wire.VersionKeepRoot:
		mayGrow(found("agent_cannot_keep_root"))
		return
	case needsFence && (f.Table != "gpt" || p.Layout.NoSeed):
		mayGrow(found("no_room_for_fence", "image", img.Name))
		return
	default:
		p.Layout.KeepRoot, p.Layout.Fence = true, needsFence
	}
	note(p, found("root_stays", "partition", partition(root), "size", size))
	if p.Layout.Fence {
		note(p, found("root_is_fenced", "label", wire.FenceLabel))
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
	if label := rootLabel(f); label != "" {
		for _, d := range p.Untouched {
			same := func(part wire.Partition) bool { return part.FSLabel == label }
			if k := d.Contents.Marker; (k == nil || k.Image != img.Digest) && slices.ContainsFunc(d.Contents.Partitions, same) {
				add(found("same_root_label", "name", d.Name, "disk", d, "label", label, "image", img.Name))
			}
		}
	}
	return out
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

// diskInUse is a disk that the installed system has to find, and what for.
type diskInUse struct {
	wire.PlanDisk
	holds  string
	isData bool
}

func disksInUse(p *wire.Plan) (disks []diskInUse) {
	if p.Storage == nil {
		return []diskInUse{{p.Erase, "its root filesystem", false}}
	}
	for _, d := range planning.SystemDisksOf(p) {
		holds := "its root filesystem"
		if p.Storage.Mirror != nil {
			holds = "that half of its mirror"
		}
		disks = append(disks, diskInUse{d, holds, false})
	}
	all := slices.Concat(p.AlsoErase, p.Untouched)
	for _, set := range p.Storage.Data {
		for _, part := range set.Parts {
			at := slices.IndexFunc(all, func(d wire.PlanDisk) bool { return d.DiskID == part.Disk })
			disks = append(disks, diskInUse{all[at], "that data disk", true})
		}
	}
	return disks
}
