package ignition

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	spec "github.com/coreos/ignition/v2/config/v3_5"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/storage"
	"github.com/lpmos/lpmos/agent/wire"
)

func TestIgnitionReadsTheMirror(t *testing.T) {
	for _, first := range []string{"bios", "reserved"} {
		mirror := &wire.Mirror{BySystem: true, BIOSBoot: first == "bios", Devices: []string{"/dev/disk/by-id/b", "/dev/disk/by-id/a"},
			Arrays: []wire.SystemArray{{Name: wire.CoreOSBoot, SizeBytes: 384 * mib}, {Name: wire.CoreOSRoot, SizeBytes: 9000 * mib}}}
		s := Setup{FirstBoot: wire.FirstBoot{System: wire.ConfigCoreOS}, Homes: []string{"http://a/up/x"}, Storage: &wire.Storage{Mirror: mirror},
			ESPs: [2]disk.GUID{disk.MakeGUID("one"), disk.MakeGUID("two")}, SeedStart: 9600 * mib}
		config, findings, err := spec.ParseCompatibleVersion(s.Files("")[0].Data)
		if err != nil || len(findings.Entries) > 0 {
			t.Fatalf("%v: %s", err, findings)
		}
		var got []string
		for i, d := range config.Storage.Disks {
			line := fmt.Sprint(d.Device, " ", *d.WipeTable)
			for _, p := range d.Partitions {
				line += fmt.Sprintf(" %s:%d", *p.Label, *p.SizeMiB)
			}
			got = append(got, line)
			// CoreOS finds the partitions that get a loader by their types.
			isBIOS := *d.Partitions[0].TypeGUID == disk.TypeBIOSBoot.String()
			if esp := d.Partitions[1]; isBIOS != mirror.BIOSBoot || *esp.TypeGUID != disk.TypeESP.String() || *esp.GUID != s.ESPs[i].String() {
				t.Errorf("%s: disk %d has the wrong types or the wrong ESP", first, i)
			}
		}
		for _, array := range config.Storage.Raid {
			got = append(got, fmt.Sprint(array.Name, " ", *array.Level, " ", array.Devices, array.Options))
		}
		for _, fs := range config.Storage.Filesystems {
			got = append(got, fmt.Sprint(fs.Device, " ", *fs.Format, " ", *fs.Label, " ", *fs.WipeFilesystem))
		}
		want := strings.NewReplacer("FIRST", first, "@", "/dev/disk/by-partlabel/").Replace(`/dev/disk/by-id/b true FIRST-1:1 esp-1:127 boot-1:384 root-1:9000 LPMOS-SEED:4
/dev/disk/by-id/a true FIRST-2:1 esp-2:127 boot-2:384 root-2:9000
md-boot raid1 [@boot-1 @boot-2] [--metadata=1.0]
md-root raid1 [@root-1 @root-2] []
@esp-1 vfat esp-1 true
@esp-2 vfat esp-2 true
/dev/md/md-boot ext4 boot true
/dev/md/md-root xfs root true`)
		if text := strings.Join(got, "\n"); text != want {
			t.Fatalf("got\n%s\nwant\n%s", text, want)
		}
		if start := *config.Storage.Disks[0].Partitions[4].StartMiB; start != 9600 {
			t.Errorf("the seed begins at MiB %d", start)
		}

		var enabled []string
		for _, unit := range config.Systemd.Units {
			if *unit.Enabled {
				enabled = append(enabled, unit.Name)
			}
		}
		settings := written(t, s)["/etc/lpmos/disks.conf"]
		if !slices.Contains(enabled, storage.ReportUnit) || !strings.Contains(settings, "http://a/up/x"+wire.StorageSuffix) || !strings.Contains(settings, wire.CoreOSRoot) {
			t.Errorf("it would not report its arrays: units %v, settings\n%s", enabled, settings)
		}
	}
}
