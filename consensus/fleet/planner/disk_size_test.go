package planner

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

func TestDisksAreChosenBySizeAndByWWN(t *testing.T) {
	t.Parallel()
	disk := func(serial, wwn string, size uint64) wire.Disk {
		return wire.Disk{Name: "sd" + serial, Serial: serial, WWN: wwn, SizeBytes: size, LogicalSector: 512}
	}
	m := &planning.Machine{Name: "web", Begun: []wire.DiskID{{Serial: "4000G"}}, Inventory: &wire.Inventory{Disks: []wire.Disk{
		disk("480G", "", 240_057_409_536), disk("A", "naa.5002538f4000aaaa", 480_103_981_056), disk("B", "naa.5002538f4000bbbb", 480_103_981_056),
		disk("C", "", 1_800_360_124_416), disk("D", "", 2_000_398_934_016), disk("E", "", 4_000_787_030_016), disk("F", "", 4_000_787_030_016),
	}}}
	img := &planning.Image{Name: "debian", SizeBytes: 2e9, Sector: 512, Facts: &wire.ImageFacts{Config: wire.ConfigCloudInit, Tools: []wire.Tool{"mkfs.ext4"}}}
	install := func(want string) settings.Settings { return settings.Settings{Disk: want} }
	erase := func(want string) settings.Settings {
		return settings.Settings{Erase: "quick", EraseDisks: []string{want}}
	}
	data := func(want string) settings.Settings {
		return settings.Settings{Disk: "C", Data: []settings.DataDisks{{Disks: want, Mount: "/data/{n}"}}}
	}
	const listsWWNs = "480 GB, WWN naa.5002538f4000bbbb"
	for _, c := range []struct {
		set             settings.Settings
		erases, refusal string
	}{
		{set: install("480 GB"), erases: "A"},
		{set: install("> 2 TB"), erases: "E"},
		{set: install("500GB"), refusal: "no disk on this machine matches"},
		{set: settings.Settings{Data: []settings.DataDisks{{Disks: "480G", RAID: wire.RAID1, Mount: "/srv"}}}.WithTidyDisks(), refusal: "is the serial number"},
		{set: data("size=3.6T"), erases: "C E F"},
		{set: data("4TB"), erases: "C E F"},
		{set: erase("447.1G"), erases: "A B"},
		{set: erase("447.13 GiB"), erases: "A B"},
		{set: erase("480.10 GB"), erases: "A B"},
		{set: erase("not 3.6T >1TB"), erases: "C D"},
		{set: erase("1.8T"), refusal: "1.8TB matches one disk, and 1.8TiB"},
		{set: erase("1.8TB"), erases: "C"},
		{set: erase("1.8TiB"), erases: "D"},
		{set: install("480G"), erases: "480G"},
		{set: erase("480g"), erases: "480G"},
		{set: data("480G"), erases: "C 480G"},
		{set: erase("size=480G"), erases: "A B"},
		{set: erase("4000G"), refusal: `"4000G"`}, // the serial of a disk that is gone
		{set: install("0x5002538F4000BBBB"), erases: "B"},
		{set: erase("5 002538 f4000bbbb"), erases: "B"},
		{set: data("35002538f4000bbbb"), erases: "C B"},
		{set: data("35002538f4000bbbb,0x5002538f4000bbbb"), refusal: "twice"},
		{set: install("0x5002538f"), refusal: listsWWNs},
		{set: erase("5002538f4000cccc"), refusal: listsWWNs},
		{set: data("naa.5002538f4000cccc"), refusal: listsWWNs},
	} {
		asked := asJSON(c.set)
		plan, err := Make(planning.Input{Machine: m, Settings: c.set, Image: img})
		switch {
		case asJSON(c.set) != asked:
			t.Errorf("%s: the planner has changed its input", asked)
		case err != nil && (c.refusal == "" || !strings.Contains(err.Error(), c.refusal)):
			t.Errorf("%s: %v", asked, err)
		case err == nil && strings.Join(plan.DiskNames(), " ") != c.erases:
			t.Errorf("%s erases %q, want %q", asked, plan.DiskNames(), c.erases)
		}
	}
}
