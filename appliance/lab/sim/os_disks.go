package sim

import (
	"errors"
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

const (
	cephSignature       = "bluestore block device\n"
	addedPartitionBytes = 1 << 20
)

// useDisks changes the disks behind the back of LPMOS, as a running OS does.
func (h *hardware) useDisks(plan wire.Plan, b OSBehavior) error {
	if !b.AddPartitions && !b.FormatDisks {
		return nil
	}
	disks := h.look()
	for i, file := range h.files {
		var err error
		switch {
		case b.AddPartitions && disks[i].ID() == plan.Erase.DiskID:
			err = file.addPartitions(disks[i].LogicalSector, "STATE", "EPHEMERAL")
		case b.FormatDisks && disks[i].Contents.Blank():
			err = file.formatForCeph()
		}
		if err != nil {
			return fmt.Errorf("the simulated OS cannot change disk %s: %w", disks[i].Name, err)
		}
	}
	return nil
}

func (d diskFile) formatForCeph() error {
	f, err := d.open()
	if err != nil {
		return err
	}
	_, err = f.WriteAt([]byte(cephSignature), 0)
	return errors.Join(err, f.Close())
}

// addPartitions adds small XFS partitions to the GPT, unless they exist.
func (d diskFile) addPartitions(sector int, labels ...string) error {
	f, err := d.open()
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	table, err := disk.ReadTable(f, int64(d.Bytes), sector)
	if err != nil {
		return err
	}
	if table.Kind != "gpt" {
		return errors.New("add-partitions needs an image with a GPT")
	}
	parts := slices.Clone(table.Partitions)
	for _, label := range labels {
		if slices.ContainsFunc(parts, func(p disk.Partition) bool { return p.Label == label }) {
			continue
		}
		start, err := makeRoom(parts, int64(d.Bytes))
		if err != nil {
			return err
		}
		parts = append(parts, disk.Partition{Number: unusedNumber(parts), Start: start, Size: addedPartitionBytes,
			Kind: disk.TypeLinux, Label: label, Unique: disk.MakeGUID(d.path + label)})
		if _, err := f.WriteAt([]byte(oldSignature), start); err != nil {
			return err
		}
	}
	mbr := make([]byte, sector)
	if _, err := f.ReadAt(mbr, 0); err != nil {
		return err
	}
	return table.Rearrange(f, mbr, int64(d.Bytes), parts)
}

// makeRoom returns the start of a new partition after the others. If the root was grown to fill the disk, it shrinks
// the root in parts.
func makeRoom(parts []disk.Partition, diskBytes int64) (int64, error) {
	const size = addedPartitionBytes
	limit := diskBytes - 2*disk.SeedBytes // the seed partition and the install's journal follow
	largest := &disk.Partition{}
	var start int64
	for i, p := range parts {
		if p.Label == disk.SeedName {
			continue
		}
		start = max(start, (p.End()+size-1)/size*size)
		if p.Size > largest.Size {
			largest = &parts[i]
		}
	}
	if start+size <= limit {
		return start, nil
	}
	if largest.Size < 2*size {
		return 0, errors.New("no room for another partition; use larger --disks")
	}
	largest.Size -= size
	return largest.End(), nil
}

func unusedNumber(parts []disk.Partition) int {
	number := 1
	for slices.ContainsFunc(parts, func(p disk.Partition) bool { return p.Number == number }) {
		number++
	}
	return number
}
