package memory

import (
	"slices"
	"testing"
)

func TestOnlyDatabasesArePagedOut(t *testing.T) {
	t.Parallel()
	const maps = `00400000-00500000 r--p 00000000 fe:00 12    /opt/lpmos.db
00500000-00600000 r--s 00000000 fe:00 13    /var/lib/my node/raft/raft.db
00600000-00700000 r--s 00000000 fe:00 14    /usr/lib/locale/locale-archive
00700000-00800000 rw-p 00000000 00:00 0
`
	got := databaseMappings(maps)
	if want := []mapping{{0x500000, 0x600000}}; !slices.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
}
