package install

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// The end of an installed disk, from the last whole MiB backwards:
//
//	seed partition   4 MiB  first-boot data
//	(free)           1 MiB
//	journal          4 KiB  in a MiB of its own
//	(free)           1 MiB at least, with the backup table at its very end
//
// Where the image's table has no room for the seed partition its place stays free.
const (
	mib = 1 << 20

	seedBytes    = disk.SeedBytes
	journalBack  = 2 * mib
	reserveBytes = 8 * mib
)

// Range is a part of the disk that differs from the image on purpose.
type Range = disk.Range

// table is what becomes of the image's partition table on the disk.
type table struct {
	*disk.Fitted
	seedOff int64
	kept    string // the ESP's GUID as files in the image would spell it; "" for an MBR

	original, partitions []disk.Partition // in the image, and on the disk
}

// tableSpec is the input of planTable.
type tableSpec struct {
	size   int64 // of the disk, bytes
	sector int
	image  int64 // size of the image, bytes
	layout wire.Layout
	marker wire.Marker // of the install; new GUIDs are derived from it
	// end reads the image beyond its first chunk: a damaged table has a backup in the image's last
	// sectors. It may be nil.
	end io.ReaderAt
}

// planTable reads the table in the image's first chunk and makes the one the
// disk gets: fitted to the disk's size, with the partition grown that the plan names,
// and the seed partition added. Nothing is written.
func planTable(first []byte, w tableSpec) (table, error) {
	t, err := disk.ReadTable(imageReader{first, w.end}, w.image, w.sector)
	if err != nil {
		return table{}, fmt.Errorf("the image has an invalid partition table: %w", err)
	}
	target := disk.Target{
		Size: w.size, Image: w.image,
		Seed:   int64(wire.SeedStart(uint64(w.size), t.Kind, w.sector)),
		NoSeed: w.layout.NoSeed, SeedID: newGUID("seed", w.marker),
		DiskID: newGUID("disk", w.marker), SeedLast: w.layout.SeedLast,
	}
	if w.layout.Fence {
		target.Fence, target.FenceID = wire.FenceLabel, newGUID("fence", w.marker)
	}
	if g := w.layout.Grow; g != nil {
		target.Grow, target.GrowTo = g.Partition, int64(g.ToBytes)
	} else {
		target.GrowLast = w.layout.GrowRoot
	}
	fit, err := disk.Fit(first, t, target)
	if err != nil {
		return table{}, err
	}
	fitted, err := disk.ReadTable(imageReader{fit.Head, w.end}, w.size, w.sector)
	if err != nil {
		return table{}, fmt.Errorf("cannot resize the partition table to fit the disk: %w", err)
	}
	out := table{Fitted: fit, seedOff: target.Seed, original: t.Partitions, partitions: fitted.Partitions}
	if fit.ESP != nil && t.Kind == "gpt" {
		out.kept = fit.ESP.Unique.String()
	}
	return out, nil
}

// compressing are file systems whose files may not be found by reading the disk.
var compressing = []string{"btrfs", "bcachefs", "erofs", "f2fs", "luks", "squashfs", "zfs"}

// names reports whether b has a GUID as text, in lower or in upper case. The whole image passes through
// here, so it looks at one pair of bytes in each stretch that the GUID would cover, and searches only
// around the pairs that occur in it.
func names(b []byte, id string) bool {
	lower, upper := []byte(id), []byte(strings.ToUpper(id))
	var pairs [1 << 16]bool
	for i := range len(id) - 1 {
		pairs[binary.LittleEndian.Uint16(lower[i:])], pairs[binary.LittleEndian.Uint16(upper[i:])] = true, true
	}
	for at := 0; at+2 <= len(b); at += len(id) - 1 {
		if !pairs[binary.LittleEndian.Uint16(b[at:])] {
			continue
		}
		if near := b[max(0, at-len(id)):min(len(b), at+len(id))]; bytes.Contains(near, lower) || bytes.Contains(near, upper) {
			return true
		}
	}
	return false
}

// noteESP looks in a chunk for the GUID of the EFI system partition.
func (in *installer) noteESP(raw []byte) {
	if in.table.kept != "" && !in.espNamed.Load() && names(raw, in.table.kept) {
		in.espNamed.Store(true)
	}
}

// renewESP gives the EFI system partition a GUID of its own, so that an entry in the firmware for
// another disk with the same image does not start this one, nor the other way round. The GUID is
// kept if the system refers to it, as Debian's cloud images do in /etc/fstab, or might in a file
// system that cannot be searched: it would not boot otherwise.
func (in *installer) renewESP() {
	if in.table.kept == "" || in.espNamed.Load() {
		return
	}
	r := writtenDisk{in.table.Head, in.disk}
	t, err := disk.ReadTable(r, in.disk.Size(), in.disk.Sector())
	if err != nil || names(in.table.Head, in.table.kept) {
		return
	}
	for _, p := range t.Partitions {
		if kind, _, err := disk.Identify(r, p.Start, p.Size); err != nil || slices.Contains(compressing, kind) {
			return
		}
	}
	in.table.RenewESP(newGUID("esp", marker(in.Grant)))
}

// imageReader is an image whose first chunk is here.
type imageReader struct {
	first []byte
	end   io.ReaderAt
}

func (r imageReader) ReadAt(b []byte, off int64) (int, error) {
	switch {
	case off+int64(len(b)) <= int64(len(r.first)):
		return copy(b, r.first[off:]), nil
	case r.end != nil:
		return r.end.ReadAt(b, off)
	}
	return 0, errors.New("only the image's first chunk is available")
}

// chunkReader fetches chunks as they are read, and keeps them. It is for the few that planning needs: a
// damaged table's backup, or the start of a file system.
type chunkReader struct {
	ctx  context.Context
	in   *installer
	have map[int][]byte
}

func (r *chunkReader) ReadAt(b []byte, off int64) (int, error) {
	n := 0
	for n < len(b) {
		i := int((off + int64(n)) / chunkBytes)
		if i >= len(r.in.man.Chunks) {
			return n, io.EOF
		}
		if r.have[i] == nil {
			if err := r.fetch(i); err != nil {
				return n, err
			}
		}
		part := copy(b[n:], r.have[i][(off+int64(n))%chunkBytes:])
		if part == 0 {
			return n, io.EOF
		}
		n += part
	}
	return n, nil
}

func (r *chunkReader) fetch(i int) error {
	if r.in.man.Chunks[i] == "" {
		r.have[i] = make([]byte, r.in.man.ChunkLen(i))
		return nil
	}
	chunk, err := r.in.fetch.one(r.ctx, i)
	if err == nil {
		r.have[i] = chunk
	}
	return err
}

// newGUID derives a GUID from the install, so that resuming after a power cut gives the same one.
func newGUID(what string, m wire.Marker) disk.GUID {
	return disk.MakeGUID(fmt.Sprintf("lpmos %s %s %d", what, m.TaskID, m.Generation))
}
