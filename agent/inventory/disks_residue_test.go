package inventory

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// sampledDisk has data between two offsets, and zeros elsewhere.
type sampledDisk struct {
	from, to int64
	seek     time.Duration
	err      error
}

func (d sampledDisk) ReadAt(b []byte, off int64) (int, error) {
	time.Sleep(d.seek)
	if d.err != nil {
		return 0, d.err
	}
	clear(b)
	if off >= d.from && off < d.to {
		b[len(b)-1] = 1
	}
	return len(b), nil
}

func TestSamplesFindDataAnywhereOnABlankDisk(t *testing.T) {
	for _, size := range []int64{16 << 20, 480e9, 30e12} {
		for _, rotational := range []bool{false, true} {
			for part := range int64(50) {
				r := sampledDisk{from: part * size / 50, to: (part + 1) * size / 50}
				got := Residue(r, wire.Disk{SizeBytes: uint64(size), Rotational: rotational})
				if got != wire.ResidueFound {
					t.Errorf("%+v, rotational %t: got %q", r, rotational, got)
				}
			}
		}
	}
}

func TestSamplingIsBoundedAndNeverGuesses(t *testing.T) {
	const size = 20e12
	for name, c := range map[string]struct {
		disk sampledDisk
		want wire.Residue
	}{
		"new":                   {sampledDisk{seek: 8 * time.Millisecond}, ""},
		"slow":                  {sampledDisk{seek: 20 * time.Millisecond}, ""},
		"slow, data at the end": {sampledDisk{seek: 20 * time.Millisecond, from: size * 0.9, to: size}, wire.ResidueFound},
		"too slow":              {sampledDisk{seek: 400 * time.Millisecond}, wire.ResidueUnknown},
		"unreadable":            {sampledDisk{err: errors.New("medium error")}, wire.ResidueUnknown},
	} {
		synctest.Test(t, func(t *testing.T) { // the clock is simulated
			start := time.Now()
			got := Residue(c.disk, wire.Disk{SizeBytes: size, Rotational: true})
			if took := time.Since(start); got != c.want || took > 2*time.Second {
				t.Errorf("%s: got %q after %v, want %q", name, got, took, c.want)
			}
		})
	}
}
