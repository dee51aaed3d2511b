package fleet

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// written returns what a finished task has left on its disk. The agent does not report again, and the
// image may be replaced before the next install, so its partitions are recorded now.
func (s *State) written(t *Task) wire.Contents {
	c := wire.Contents{Table: "gpt", OS: t.Plan.Image.Name,
		Marker: &wire.Marker{MachineID: t.MachineID, TaskID: t.ID, Generation: t.Generation, Image: t.Plan.Image.Digest}}
	if s.level < LevelRacks {
		return c
	}
	c = s.withLayout(c)
	for i, p := range c.Partitions {
		if grow := t.Plan.Layout.Grow; grow != nil && grow.Partition == p.Number {
			c.Partitions[i].SizeBytes = grow.ToBytes
		}
	}
	if t.Plan.Encryption != nil {
		return asEncrypted(c, t.Plan.Encryption)
	}
	return c
}

// withLayout completes contents that only name an install, if its image is still there.
func (s *State) withLayout(c wire.Contents) wire.Contents {
	if c.Marker == nil || len(c.Partitions) > 0 {
		return c
	}
	for _, img := range s.Images() {
		if img.Digest != c.Marker.Image || img.Facts == nil {
			continue
		}
		c.Table, c.OS, c.Partitions, c.Local = img.Facts.Table, cmp.Or(img.Facts.OS, c.OS), systemPartitions(img.Facts.Partitions), nil
		for _, kind := range []string{"lvm2", "md", "zfs"} { // an image's volumes are all on its one disk
			if slices.ContainsFunc(c.Partitions, func(p wire.Partition) bool { return p.Filesystem == kind }) {
				c.Local = append(c.Local, kind)
			}
		}
		break
	}
	return c
}

// sameInstall reports whether a disk still holds the install of m that was shown. Its partitions may
// have grown and its system may have been updated. The marker alone proves too little: it lies at the
// end of the disk, where it survives another installer.
func sameInstall(shown, found wire.Contents, m *Machine) bool {
	if shown.Marker == nil || found.Marker == nil || shown.Marker.MachineID != m.ID || len(shown.Partitions) == 0 {
		return false
	}
	if marker := *shown.Marker; marker.Issued == 0 { // it is not in the log
		marker.Issued = found.Marker.Issued
		shown.Marker = &marker
	}
	if slices.EqualFunc(systemPartitions(shown.Partitions), systemPartitions(found.Partitions), sameOrGrown) {
		shown.Partitions = found.Partitions
	}
	unnamed := m.Installed != nil && shown.OS == m.Installed.Image // the image has no readable os-release
	if unnamed || distribution(shown.OS) == distribution(found.OS) {
		shown.OS = found.OS
	}
	return plain.JSON(shown) == plain.JSON(found)
}

// unseenByAgent reports whether the name of the disk's system may lie where only an import reads it.
func unseenByAgent(found wire.Contents) bool {
	isUnnamed := found.OS == "" || found.OS == "unknown Linux"
	return isUnnamed && slices.ContainsFunc(found.Partitions, func(p wire.Partition) bool {
		return slices.Contains([]string{"xfs", "btrfs", "lvm2", "md"}, p.Filesystem)
	})
}

// systemPartitions returns a copy without the partition that holds the first-boot data, and without a fence.
// No plan below LevelPlans makes one.
func systemPartitions(all []wire.Partition) []wire.Partition {
	return slices.DeleteFunc(slices.Clone(all), func(p wire.Partition) bool {
		isSeed := p.Filesystem == "vfat" && strings.EqualFold(p.FSLabel, "cidata")
		isFence := p.Filesystem == "" && p.Label == wire.FenceLabel
		return (isSeed || isFence) && p.SizeBytes <= planning.SeedBytes
	})
}

func sameOrGrown(was, now wire.Partition) bool {
	was.SizeBytes = max(was.SizeBytes, now.SizeBytes)
	return was == now
}

// distribution is the part of a system's name that updates keep: "Ubuntu" of "Ubuntu 24.04.1 LTS".
func distribution(os string) string {
	name, _, _ := strings.Cut(os, " ")
	return name
}

// seedsAsShown reports whether a new report brings no seed that the plan in advance did not show.
func (s *State) seedsAsShown(shown, fresh *wire.Plan, m *Machine) bool {
	if m.OldAgentWaits() {
		return false // its plan has no seeds whatever the disks hold, so the shown one must have none
	}
	for _, name := range fresh.SeedsLeft {
		if !slices.Contains(shown.SeedsLeft, name) {
			return false
		}
	}
	for _, found := range fresh.Relabel {
		asShown := func(was wire.SeedDisk) bool {
			unchanged := slices.Equal(was.Seeds, found.Seeds) && plain.JSON(was.Contents) == plain.JSON(found.Contents)
			return was.DiskID == found.DiskID && (unchanged || sameInstall(s.withLayout(was.Contents), found.Contents, m))
		}
		if !slices.ContainsFunc(shown.Relabel, asShown) {
			return false
		}
	}
	return true
}

// withSeedsRetired returns the inventory as the plan's relabelling has left it.
func withSeedsRetired(inv *wire.Inventory, p *wire.Plan) *wire.Inventory {
	if inv == nil || len(p.Relabel) == 0 {
		return inv
	}
	out := *inv
	out.Disks = slices.Clone(inv.Disks)
	for _, done := range p.Relabel {
		for i, d := range out.Disks {
			if d.ID() == done.DiskID {
				out.Disks[i].Contents, out.Disks[i].Seeds = done.Relabelled(d.Contents), nil
			}
		}
	}
	return &out
}
