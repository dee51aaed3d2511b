package install

import (
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// dataPart is a disk's partition in a data set.
type dataPart struct {
	*wire.DataPart
	set wire.DataSet
	id  disk.GUID // of a new one
}

// nextBootDevice is the boot code of a data disk: interrupt 18h, and a halt if that returns. A BIOS that
// tries the disk then goes on to the next, instead of running zeros.
const nextBootDevice = "\xcd\x18\xf4\xeb\xfd"

// withOwnStorage returns a grant whose data partitions can be filled in without changing the caller's.
func withOwnStorage(g wire.Grant) wire.Grant {
	if g.Plan.Storage == nil {
		return g
	}
	own := *g.Plan.Storage
	own.Data = slices.Clone(own.Data)
	for i := range own.Data {
		own.Data[i].Parts = slices.Clone(own.Data[i].Parts)
	}
	g.Plan.Storage = &own
	return g
}

func (in *installer) dataParts() (parts []dataPart) {
	for _, set := range in.storage().Data {
		for i := range set.Parts {
			id := newGUID(fmt.Sprintf("data %d", len(parts)), marker(in.Grant))
			parts = append(parts, dataPart{DataPart: &set.Parts[i], set: set, id: id})
		}
	}
	return parts
}

// planData makes the tables of the new data disks, and puts their partitions' GUIDs into the grant.
func (in *installer) planData() error {
	for _, t := range in.targets {
		if t.data == nil {
			continue
		}
		if err := t.planDataTable(); err != nil {
			return err
		}
	}
	return nil
}

func (t *target) planDataTable() error {
	part, room := t.data, wire.DataRoom(uint64(t.disk.Size()))
	if part.SizeBytes == 0 || part.SizeBytes > room {
		return fail(wire.CodeDiskTooSmall, nil, "%s has %d bytes available and cannot hold a %d-byte data partition; create a new plan", diskName(t.cand), room, part.SizeBytes)
	}
	p := disk.Partition{Number: 1, Start: wire.DataStart, Size: int64(part.SizeBytes), Kind: disk.TypeLinux, Unique: part.id, Label: part.set.PartitionName()}
	switch {
	case part.set.RAID != "":
		p.Kind = disk.TypeRAID
	case part.set.UsesLVM():
		p.Kind = disk.TypeLVM
	}
	parts := []disk.Partition{p}
	fitted, err := disk.NewGPT(t.disk.Size(), int64(t.disk.Sector()), disk.MakeGUID(part.id.String()+" disk"), []byte(nextBootDevice), parts)
	if err != nil {
		return fail(wire.CodePlanMismatch, err, "the data partition does not fit on %s; create a new plan", diskName(t.cand))
	}
	t.table = table{Fitted: fitted, partitions: parts}
	part.GUID = part.id.String()
	return nil
}

// keptDisks returns the data disks that stay as they are.
func (in *installer) keptDisks() (kept []*target) {
	for _, part := range in.dataParts() {
		if part.set.Kept {
			kept = append(kept, &target{approved: wire.PlanDisk{DiskID: part.Disk}, data: &part})
		}
	}
	return kept
}

// readKept finds the partition on a kept data disk, and puts its GUID into the grant.
func (t *target) readKept() error {
	found, err := t.readTable()
	if err != nil {
		return err
	}
	name := t.data.set.PartitionName()
	at := slices.IndexFunc(found, func(p disk.Partition) bool { return p.Label == name })
	if at < 0 {
		return fail(wire.CodePlanMismatch, nil, "the plan keeps the data on %s, but partition %s no longer exists; create a new plan", diskName(t.cand), name)
	}
	t.data.GUID = found[at].Unique.String()
	return nil
}

// hasBlankPartition reports whether a data disk is as this grant has partitioned it, with nothing made on it.
func (t *target) hasBlankPartition(now wire.Contents) (bool, error) {
	found, err := t.readTable()
	if err != nil {
		return false, err
	}
	isOurs := len(found) == 1 && found[0].Unique == t.data.id && found[0].Start == wire.DataStart
	if !isOurs || len(now.Signatures) > 0 {
		return false, nil
	}
	blank, err := isZero(t.disk, wire.DataStart, mib)
	if err != nil {
		return false, t.diskFailed(err, cannotRead, wire.DataStart)
	}
	return blank && !slices.ContainsFunc(now.Partitions, func(p wire.Partition) bool { return p.Filesystem != "" }), nil
}
