package planner

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// withOldSeed has a blank first disk, and somebody's seed on the second.
func withOldSeed() wire.Inventory {
	inv := twoDisks()
	inv.Disks[1].Contents = wire.Contents{Table: "gpt", Partitions: []wire.Partition{{Number: 5, Filesystem: "vfat", FSLabel: "cidata"}}}
	inv.Disks[1].Seeds = []int{5}
	return inv
}

func TestAnOldSeedIsRelabelledOrWarnedOf(t *testing.T) {
	t.Parallel()
	type found struct {
		*wire.Inventory
		*wire.Disk
	}
	wholeISO := wire.Contents{Signatures: []string{"iso9660"}}
	for name, c := range map[string]struct {
		change   func(found)
		relabels bool
		says     string
	}{
		"a partition":     {func(found) {}, true, "disk sdb (DATA) contains old first-boot data in partition 5, which will be relabeled"},
		"a whole disk":    {func(f found) { f.Contents, f.Seeds = wholeISO, []int{0} }, true, "will be relabeled"},
		"beside a system": {func(f found) { f.Inventory.Firmware.Mode, f.Contents.OS = "bios", "Debian" }, true, "the BIOS may boot the old OS on disk DATA instead of the new OS on disk DISK-A"},
		"read-only":       {func(f found) { f.ReadOnly = true }, false, "the disk is read-only"},
		"a stick":         {func(f found) { f.Transport = "usb" }, false, "the disk is removable"},
		"on a SAN":        {func(f found) { f.Transport = "fc" }, false, "network storage"},
		"failing":         {func(f found) { f.Contents.Unreadable = "sector 9" }, false, "partly unreadable"},
		"without a name":  {func(f found) { f.Serial = "" }, false, "cannot be distinguished from another"},
		"a CD":            {func(f found) { f.Contents, f.Seeds, f.SeedDrives = wire.Contents{}, nil, []string{"sr0"} }, false, "drive sr0"},
	} {
		inv := withOldSeed()
		c.change(found{&inv, &inv.Disks[1]})
		p := mustPlan(t, inv, settings.Settings{}, imageWithFacts())
		if (len(p.Relabel) == 1) != c.relabels || len(p.Relabel)+len(p.Untouched) != 1 || !strings.Contains(said(p), c.says) {
			t.Errorf("%s: the plan relabels %d disks, leaves %d and says\n%s", name, len(p.Relabel), len(p.Untouched), said(p))
		}
		if len(p.Disks()) != 1 || p.LosesData() {
			t.Errorf("%s: the disk counts as erased", name)
		}
	}
}
