package erase

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/lpmos/lpmos/agent/wire"
)

const (
	mostMarkers = 1024
	sectorBytes = 512
	markerText  = "LPMOS erase marker\n"
)

// markers are blocks that only this task writes to this disk. Every boot computes the same.
type markers struct {
	seed   [sha256.Size]byte
	places []int64 // in bytes
}

func newMarkers(taskID string, id wire.DiskID) markers {
	return markers{seed: sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q", taskID, id.WWN, id.Serial, id.Path))}
}

// scattered returns the markers at the first block, at the last, and at a random one in each of many
// equal stretches between them.
func scattered(taskID string, id wire.DiskID) markers {
	m := newMarkers(taskID, id)
	size := int64(id.SizeBytes)
	m.places = []int64{0}
	between := size/blockBytes - 2
	stretches := min(mostMarkers-2, between/16)
	for i := range stretches {
		from, to := between*i/stretches, between*(i+1)/stretches
		random := m.random(-1 - i)
		block := 1 + from + int64(binary.LittleEndian.Uint64(random[:])%uint64(to-from))
		m.places = append(m.places, block*blockBytes)
	}
	if size >= 2*blockBytes {
		m.places = append(m.places, size-blockBytes)
	}
	return m
}

func (m markers) random(n int64) [sha256.Size]byte {
	return sha256.Sum256(binary.LittleEndian.AppendUint64(m.seed[:], uint64(n)))
}

// fill makes the marker for a place. Each sector has the text and 32 random bytes, and is zero from
// there on, so that it cannot pass for a partition table.
func (m markers) fill(block []byte, place int64) {
	clear(block)
	for at := 0; at < len(block); at += sectorBytes {
		random := m.random(place + int64(at))
		n := copy(block[at:], markerText)
		copy(block[at+n:], random[:])
	}
}

// remains reports whether any sector of a block is still that of the marker.
func (m markers) remains(block []byte, place int64) bool {
	want := make([]byte, blockBytes)
	m.fill(want, place)
	for at := 0; at < blockBytes; at += sectorBytes {
		if bytes.Equal(block[at:at+sectorBytes], want[at:at+sectorBytes]) {
			return true
		}
	}
	return false
}

// plant writes the markers and reads them back.
func (j *job) plant(ctx context.Context, m markers) error {
	j.row.restart()
	want, found := aligned(blockBytes, blockBytes), aligned(blockBytes, blockBytes)
	for i, place := range m.places {
		if ctx.Err() != nil {
			return errStopped
		}
		m.fill(want, place)
		if _, err := j.Device.WriteAt(want, place); err != nil {
			return failure("cannot be written", place, err)
		}
		// The first marker tells a later boot who has damaged the disk, so it must not come second.
		if i == 0 {
			if err := j.flush(); err != nil {
				return err
			}
		}
	}
	if err := j.flush(); err != nil {
		return err
	}
	for _, place := range m.places {
		if _, err := j.Device.ReadAt(found, place); err != nil {
			return failure("cannot be read", place, err)
		}
		m.fill(want, place)
		if !bytes.Equal(found, want) {
			return mediumError{fmt.Errorf("failed read-back verification at byte %d, so an erase cannot be verified; destroy the disk if its data is sensitive", place)}
		}
	}
	if err := j.checkOtherPaths(m); err != nil {
		return err
	}
	j.row.enter(wire.EraseRunning, len(m.places))
	return nil
}

// checkOtherPaths makes sure that all paths lead to the disk that has the markers. Some enclosures give each
// of their disks the same WWN, and all but one would keep their data.
func (j *job) checkOtherPaths(m markers) error {
	block := aligned(blockBytes, blockBytes)
	for _, other := range j.OtherPaths {
		other.DropCache()
		_, err := other.ReadAt(block, m.places[0])
		if err == nil && !m.remains(block, m.places[0]) { // a passive path cannot be read
			return errors.New("was not erased: another disk has the same serial number, WWN and size; attach and erase the disks one at a time")
		}
	}
	return nil
}

// countLeft reads the places of the markers. It counts those that still have their marker, and those that have
// anything but zeros.
func (j *job) countLeft(m markers) (left, nonzero int, err error) {
	j.Device.DropCache()
	block := aligned(blockBytes, blockBytes)
	for _, place := range m.places {
		if _, err := j.Device.ReadAt(block, place); err != nil {
			return left, nonzero, failure("cannot be read back", place, err)
		}
		if m.remains(block, place) {
			left++
		}
		if !allZero(block) {
			nonzero++
		}
	}
	return left, nonzero, nil
}

// verify fails if a marker is left. With wantZeros, anything but zeros counts as one.
func (j *job) verify(m markers, wantZeros bool) error {
	j.row.enter(wire.EraseVerifying, len(m.places))
	left, nonzero, err := j.countLeft(m)
	if wantZeros {
		left = nonzero
	}
	if err != nil && left == 0 {
		return err
	}
	j.row.change(func(e *wire.DiskErasure) { e.LeftZeros = NeedsDrive(e.Command) && err == nil && nonzero == 0 })
	return j.judge(m, left)
}

// judge records how many markers are left, and fails if any is.
func (j *job) judge(m markers, left int) error {
	j.row.change(func(e *wire.DiskErasure) { e.MarkersLeft = left })
	if left > 0 {
		return &keptError{fmt.Sprintf("%d of %d verification markers survived the erase", left, len(m.places))}
	}
	return nil
}
