package memory

import (
	"slices"
	"testing"
)

func TestOnlyPagesThatTheFileCanBringBackAreReleased(t *testing.T) {
	t.Parallel()
	const smaps = `00400000-00500000 r-xp 00000000 fe:00 12    /opt/my tools/lpmos
Anonymous:             0 kB
Swap:                  0 kB
00500000-00600000 r--p 00100000 fe:00 12    /opt/my tools/lpmos
Rss:                1024 kB
Anonymous:             0 kB
Swap:                  0 kB
SwapPss:               0 kB
VmFlags: rd mr mw me
00600000-00700000 r--p 00200000 fe:00 12    /opt/my tools/lpmos
Anonymous:             4 kB
Swap:                  0 kB
00700000-00800000 r--p 00300000 fe:00 12    /opt/my tools/lpmos
Anonymous:             0 kB
Swap:                  4 kB
00800000-00900000 rw-p 00400000 fe:00 12    /opt/my tools/lpmos
Anonymous:             0 kB
Swap:                  0 kB
00900000-00a00000 r--p 00000000 fe:00 13    /usr/lib/libc.so.6
Anonymous:             0 kB
Swap:                  0 kB
00a00000-00b00000 r--p 00000000 00:00 0
Anonymous:             0 kB
Swap:                  0 kB
`
	got := unchangedMappings(smaps, "/opt/my tools/lpmos")
	if want := []mapping{{0x400000, 0x500000}, {0x500000, 0x600000}}; !slices.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
}
