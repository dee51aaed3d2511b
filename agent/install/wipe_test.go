package install

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestAnInstallThatStopsWhileSearchingHasWipedOldPartitions(t *testing.T) {
	t.Parallel()
	const size = 40 * mib
	// One is where the image has data, and the other beyond the image.
	starts := []uint64{13 * mib, 28 * mib}
	src := newSource(t, gptImage(t, 25*mib), 512)
	d := newMemDisk(size, 512)
	d.view[0] = 1
	old := wire.Contents{Table: "gpt"}
	for _, at := range starts {
		d.view[at] = 1
		old.Partitions = append(old.Partitions, wire.Partition{StartBytes: at, SizeBytes: mib})
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err := installTo(ctx, grantFor(src.man, size, old), src, d, func(o *Options) {
		o.Report = func(p wire.Progress) {
			if strings.Contains(p.Message, "reusable image chunks") && d.view[0] == 0 {
				cancel()
			}
		}
	})
	if !errors.Is(err, context.Canceled) || d.view[starts[0]]+d.view[starts[1]] != 0 {
		t.Errorf("%v; the old partitions begin with %d and %d, want 0", err, d.view[starts[0]], d.view[starts[1]])
	}
}

func TestAllZeroSeesEveryByte(t *testing.T) {
	t.Parallel()
	for n := range 200 {
		b := make([]byte, n)
		if !allZero(b) {
			t.Fatalf("%d zeros are not recognised", n)
		}
		for i := range b {
			b[i] = 1
			if allZero(b) {
				t.Fatalf("byte %d of %d is overlooked", i, n)
			}
			b[i] = 0
		}
	}
}
