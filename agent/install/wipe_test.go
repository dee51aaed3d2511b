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
	src := newSource(t, gptImage(t, 25*mib), 512)
	d := newMemDisk(size, 512)
	d.view[28*mib] = 1
	old := wire.Contents{Table: "gpt", Partitions: []wire.Partition{{StartBytes: 28 * mib, SizeBytes: mib}}}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err := installTo(ctx, grantFor(src.man, size, old), src, d, func(o *Options) {
		o.Report = func(p wire.Progress) {
			if strings.Contains(p.Message, "already on the disk") {
				cancel()
			}
		}
	})
	if !errors.Is(err, context.Canceled) || d.view[28*mib] != 0 {
		t.Errorf("%v; the old partition begins with %d, want 0", err, d.view[28*mib])
	}
}
