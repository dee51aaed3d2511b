package takeover

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/recording/recordingtest"
	"github.com/lpmos/lpmos/agent/wire"
)

func TestARootWithoutTableOrBootCodeIsBare(t *testing.T) {
	t.Parallel()
	zeros := strings.Repeat("\x00", 512)
	for name, c := range map[string]struct {
		head, table string
		bare        bool
	}{
		"ext4":           {zeros, "", true},
		"XFS":            {"XFSB" + zeros, "", true},
		"ext4 with GRUB": {"\xeb\x63\x90" + zeros, "", false},
		"GPT for UEFI":   {zeros, "gpt", false},
		"unreadable":     {"", "", false},
	} {
		m := recordingtest.New(t)
		m.Write("dev", "sda", c.head)
		disk := wire.Disk{Name: "sda", Serial: "ROOT", Contents: wire.Contents{Table: c.table}}
		storage := &wire.HostStorage{Root: wire.RootOnOneDisk, RootDisks: []wire.DiskID{disk.ID()}}
		inv := wire.Inventory{Disks: []wire.Disk{disk}, Host: &wire.Host{Storage: storage}}
		if got := (linux{probe: m}).Devices(inv).BareRoot; got != c.bare {
			t.Errorf("%s: got %t, want %t", name, got, c.bare)
		}
	}
}
