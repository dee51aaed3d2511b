package fleet

import (
	"slices"
	"strconv"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// withInstall returns the inventory as the agent would report it once the task's system has started.
func (s *State) withInstall(inv *wire.Inventory, t *Task) *wire.Inventory {
	inv = s.withInstalledContents(inv, t)
	if inv == nil {
		return nil
	}
	uuids := s.writtenUUIDs(t.Plan)
	for _, system := range planning.SystemDisksOf(t.Plan) {
		for i, d := range inv.Disks { // withContents has copied them
			if d.ID() == system.DiskID {
				inv.Disks[i].UUIDs = uuids
			}
		}
	}
	return inv
}

// writtenUUIDs returns those UUIDs of the plan's image that its system disks have too.
func (s *State) writtenUUIDs(p *wire.Plan) []wire.VolumeUUIDs {
	mirror := planning.PlannedMirror(p)
	if mirror != nil && mirror.BySystem {
		return nil // it recreates its partitions and file systems
	}
	for _, img := range s.Images() {
		if img.Digest != p.Image.Digest || img.Facts == nil || len(img.Facts.UUIDs) == 0 {
			continue
		}
		uuids := slices.Clone(img.Facts.UUIDs)
		for i, ids := range uuids {
			isESP := func(part wire.Partition) bool { return part.Number == ids.Partition && part.Type == "EFI system" }
			if mirror != nil || slices.ContainsFunc(img.Facts.Partitions, isESP) {
				uuids[i].PartUUID = "" // the agent may have given it another
			}
		}
		return uuids
	}
	return nil
}

func (s *State) withInstalledContents(inv *wire.Inventory, t *Task) *wire.Inventory {
	system := s.written(t)
	inv = withContents(inv, t.Plan.Erase.DiskID, system)
	if inv == nil || t.Plan.Storage == nil {
		return inv
	}
	put := func(id wire.DiskID, c wire.Contents, arrays []wire.ArrayPart) {
		for i := range inv.Disks { // withContents has copied them
			if d := &inv.Disks[i]; d.ID() == id {
				d.Contents, d.Seeds, d.Arrays, d.UUIDs = c, nil, arrays, nil
				d.Groups = nil
				d.RevokedBootloaders, d.Residue = nil, ""
			}
		}
	}
	// The ids of arrays are not in the log, so the task's stands in for them.
	share := func(kind, array string, slot, members int) wire.ArrayPart {
		return wire.ArrayPart{Kind: kind, Array: t.ID + "/" + array, Member: strconv.Itoa(slot), Members: members}
	}
	if mirror := planning.PlannedMirror(t.Plan); mirror != nil {
		for slot, d := range planning.SystemDisksOf(t.Plan) {
			put(d.DiskID, asHalfOf(mirror, system), []wire.ArrayPart{share("md", "root", slot, 2)})
		}
	}
	for _, set := range t.Plan.Storage.Data {
		for slot, part := range set.Parts {
			c := dataContents(set, part)
			switch kind := planning.SignatureOf(set); {
			case set.Kept:
			case kind == "md" || kind == "lvm2":
				put(part.Disk, c, []wire.ArrayPart{share(kind, set.Name, slot, len(set.Parts))})
			default:
				put(part.Disk, c, nil)
			}
		}
	}
	return inv
}

// asHalfOf returns the contents of a system's disk with the mirror's partitions as members of arrays.
func asHalfOf(mirror *wire.Mirror, c wire.Contents) wire.Contents {
	c.Partitions = slices.Clone(c.Partitions)
	for i, part := range c.Partitions {
		if !slices.ContainsFunc(mirror.Arrays, func(a wire.SystemArray) bool { return a.Partition == part.Number }) {
			continue
		}
		part.Filesystem, part.FSLabel = "md", ""
		isLogical := c.Table == "mbr" && part.Number > 4
		if part.Type != "EFI system" && !isLogical {
			part.Type = "Linux RAID"
		}
		c.Partitions[i] = part
	}
	return c
}

// dataContents is what a data disk holds after the first boot.
func dataContents(set wire.DataSet, part wire.DataPart) wire.Contents {
	p := wire.Partition{Number: 1, StartBytes: wire.DataStart, SizeBytes: part.SizeBytes, Type: "Linux", Label: set.PartitionName(), Filesystem: planning.SignatureOf(set)}
	c := wire.Contents{Table: "gpt"}
	switch p.Filesystem {
	case "md":
		p.Type = "Linux RAID"
	case "lvm2":
		p.Type = "Linux LVM"
		if len(set.Parts) == 1 {
			c.Local = []string{"lvm2"}
		}
	}
	c.Partitions = []wire.Partition{p}
	return c
}

// sameDataDisk reports whether a disk holds the part of a data set that was shown from the record of m's
// install. That record has neither the label of a file system nor the agent's guess at a system, and
// the partition is still empty if the system has never started.
func sameDataDisk(shown wire.PlanDisk, found wire.Contents, m *Machine) bool {
	was := shown.Contents
	isRecorded := slices.Contains(m.ForPlanner().RecordedDisksOf(planning.DataSetOn(was)), shown.DiskID)
	if !isRecorded || len(was.Partitions) != 1 || len(found.Partitions) != 1 {
		return false
	}
	part := was.Partitions[0]
	if part.FSLabel == "" {
		part.FSLabel = found.Partitions[0].FSLabel
	}
	if found.Partitions[0].Filesystem == "" {
		part.Filesystem, was.Local = "", nil
	}
	if found.OS == "unknown Linux" { // any Linux file system is a sign of that
		was.OS = found.OS
	}
	was.Partitions = []wire.Partition{part}
	return plain.JSON(was) == plain.JSON(found)
}
