package erase

import (
	"context"
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// edgeBytes is how much is zeroed at each place. It holds every table and signature in use: ZFS's four
// labels, all superblocks of md, the second header of LUKS, and the start of the first logical volume.
const edgeBytes = 8 * mib

// copiesAt is where formats keep further copies of their signature: btrfs at 64 MiB and 256 GiB, and
// Ceph's BlueStore at the rest. Ceph refuses a disk on which it finds one.
var copiesAt = []int64{64 * mib, 1 * gib, 10 * gib, 100 * gib, 256 * gib, 1000 * gib}

// signatureSpans lists where signatures may be, in the order to zero them. The disk's own ends come
// last: while the table is there, another task can still find the partitions.
func signatureSpans(size int64, partitions []wire.Partition) []span {
	var spans []span
	add := func(start, end int64) {
		s := span{start / blockBytes * blockBytes, min((end+blockBytes-1)/blockBytes*blockBytes, size)}
		if !slices.Contains(spans, s) {
			spans = append(spans, s)
		}
	}
	volume := func(start, end int64) {
		for _, at := range copiesAt {
			if start+at < end {
				add(start+at, min(start+at+edgeBytes, end))
			}
		}
		add(max(start, end-edgeBytes), end)
		add(start, min(start+edgeBytes, end))
	}
	for _, p := range partitions {
		if p.SizeBytes > 0 && p.StartBytes < uint64(size) {
			volume(int64(p.StartBytes), int64(p.StartBytes+min(p.SizeBytes, uint64(size)-p.StartBytes)))
		}
	}
	volume(0, size)
	return spans
}

// removeSignatures zeroes every place where a table or a signature may be. The data between them stays.
func (j *job) removeSignatures(ctx context.Context) error {
	spans := signatureSpans(j.Device.Size(), j.Plan.Contents.Partitions)
	m := markersIn(spans, j.opt.TaskID, j.Plan.DiskID)
	if j.Before.State == wire.EraseDone && j.verifySpans(m, spans) == nil {
		return nil
	}
	if err := j.plant(ctx, m); err != nil {
		return err
	}
	// This takes seconds, and is not stopped half way.
	for i, s := range spans {
		if err := j.zero(s); err != nil {
			return err
		}
		j.row.advance(float64(i+1) / float64(len(spans)))
	}
	if err := j.flush(); err != nil {
		return err
	}
	return j.verifySpans(m, spans)
}

// markersIn returns a marker in the middle of each span, where it harms no table.
func markersIn(spans []span, taskID string, id wire.DiskID) markers {
	m := newMarkers(taskID, id)
	for _, s := range spans {
		place := (s.start + s.end) / 2 / blockBytes * blockBytes
		if place+blockBytes <= s.end && !slices.Contains(m.places, place) {
			m.places = append(m.places, place)
		}
	}
	return m
}

// verifySpans reads back all that was zeroed.
func (j *job) verifySpans(m markers, spans []span) error {
	if err := j.verify(m, true); err != nil {
		return err
	}
	for _, s := range spans {
		if err := j.checkZero(s); err != nil {
			return err
		}
	}
	return nil
}

func (j *job) checkZero(s span) error {
	buffer := aligned(blockBytes, mib)
	for at := s.start; at < s.end; at += mib {
		part := buffer[:min(mib, s.end-at)]
		if _, err := j.Device.ReadAt(part, at); err != nil {
			return failure("cannot be read back", at, err)
		}
		if !allZero(part) {
			return &keptError{fmt.Sprintf("old data remains after byte %d", at)}
		}
	}
	return nil
}
