package planner

import (
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

func TestASizeInARuleMeansWhatListsShow(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		bytes        uint64
		shown        string
		takes, skips []string
	}{
		{480_103_981_056, "480 GB", []string{">=480GB", "<=480GB", "400GB-480GB", "480GB-1TB", ">479GB", "not >480GB", ">480.1GB"}, []string{">480GB", "<480GB", ">0.48TB", ">=480.2GB"}},
		{479_559_942_144, "480 GB", []string{">=480GB", "480GB-1TB"}, []string{"<480GB"}}, // a RAID controller keeps some
		{1_000_204_886_016, "1 TB", []string{"<=1TB", "<=1000GB"}, []string{">1TB", "<1TB"}},
		{1_920_383_410_176, "1.92 TB", []string{"<=1.92TB", "<=1920GB", ">1.9TB", "<2TB"}, []string{">1.92TB", ">=2TB"}},
		{4_100_123_456, "4.1 GB", []string{"<=4.1GB"}, []string{">4.1GB"}},
		{512 << 30, "550 GB", []string{">=512GiB", "<=512GiB", ">=550GB"}, []string{">512GiB"}},
	} {
		if plain.Bytes(c.bytes) != c.shown {
			t.Errorf("%d bytes are shown as %s", c.bytes, plain.Bytes(c.bytes))
		}
		for _, rule := range slices.Concat(c.takes, c.skips) {
			want := slices.Contains(c.takes, rule)
			if HasDisk([]wire.Disk{{SizeBytes: c.bytes}}, rule) != want {
				t.Errorf("%q takes a disk of %s (%d bytes): want %t", rule, c.shown, c.bytes, want)
			}
		}
	}
}
