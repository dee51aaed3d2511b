package inventory

import (
	"io"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// A disk whose partition table was wiped looks blank, but still holds its data. Samples are read in sweeps from the
// start of the disk to its end, so that seeks are short, and any one sweep covers the whole length.
const (
	sampleBytes     = 4096
	samplesPerSweep = 64
	flashSweeps     = 16
	hardDiskSweeps  = 2
	// sampleTime leaves room for the last read within two seconds.
	sampleTime = 1500 * time.Millisecond
)

// sampleBlank samples the disks in parallel, so that a full shelf takes no longer than one disk.
func (m machine) sampleBlank(disks []wire.Disk) {
	var wg sync.WaitGroup
	for i, d := range disks {
		if d.Contents.Blank() {
			wg.Go(func() { disks[i].Residue = m.probe.Residue(d) })
		}
	}
	wg.Wait()
}

// Residue looks for data on a disk whose contents are blank. It reads nothing of any other disk.
func Residue(r io.ReaderAt, d wire.Disk) wire.Residue {
	blocks := int64(d.SizeBytes / sampleBytes)
	if !d.Contents.Blank() || blocks == 0 {
		return ""
	}
	sweeps := int64(flashSweeps)
	if d.Rotational {
		sweeps = hardDiskSweeps
	}
	cells := sweeps * samplesPerSweep
	deadline := time.Now().Add(sampleTime)
	sample := make([]byte, sampleBytes)
	for sweep := range sweeps {
		for cell := sweep; cell < cells; cell += sweeps {
			if time.Now().After(deadline) {
				if sweep == 0 {
					return wire.ResidueUnknown
				}
				return ""
			}
			// The place within the cell varies, or data at regular intervals could lie between all samples.
			const scatter = 2654435761
			block := cell*blocks/cells + cell*scatter%max(1, blocks/cells)
			n, _ := r.ReadAt(sample, block*sampleBytes) // a short read always comes with an error
			if n < len(sample) {
				return wire.ResidueUnknown
			}
			if !allBytes(sample, 0) {
				return wire.ResidueFound
			}
		}
	}
	return ""
}
