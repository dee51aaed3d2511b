package checkup

import (
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

func TestAVolumeHasADiskOnlyIfThatIsCertain(t *testing.T) {
	t.Parallel()
	const wwn, otherWWN = "600508b180467e48cbeddf10f72cdfe6", "600508b180467e48cbeddf10f72cdfe7"
	behindRAID := &wire.EraseOffer{RAID: "megaraid_sas"}
	sda := wire.Disk{Name: "sda", WWN: "naa." + wwn, SizeBytes: 9, Erasing: behindRAID}
	sdb := wire.Disk{Name: "sdb", WWN: "0x" + otherWWN, SizeBytes: 9, Erasing: behindRAID}
	named, unnamed := hwraid.Volume{WWN: wwn, SizeBytes: 9}, hwraid.Volume{SizeBytes: 9}
	for name, c := range map[string]struct {
		volumes []hwraid.Volume // the first is sought
		disks   []wire.Disk
		want    string
	}{
		"by WWN":                    {[]hwraid.Volume{named, unnamed}, []wire.Disk{sdb, sda}, "sda"},
		"another WWN":               {[]hwraid.Volume{named}, []wire.Disk{sdb}, ""},
		"by size":                   {[]hwraid.Volume{unnamed}, []wire.Disk{sdb}, "sdb"},
		"beside a volume with WWN":  {[]hwraid.Volume{unnamed, named}, []wire.Disk{sda, sdb}, "sdb"},
		"two disks of that size":    {[]hwraid.Volume{unnamed}, []wire.Disk{sda, sdb}, ""},
		"two volumes of that size":  {[]hwraid.Volume{unnamed, unnamed}, []wire.Disk{sda}, ""},
		"a plain disk of that size": {[]hwraid.Volume{unnamed}, []wire.Disk{{Name: "sdc", SizeBytes: 9}}, ""},
	} {
		got := ""
		if d := VolumeDisk(c.volumes[0], c.volumes, c.disks); d != nil {
			got = d.Name
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestRAIDFaultsNameTheBayAndSerial(t *testing.T) {
	t.Parallel()
	m := &fleet.Machine{RAID: &fleet.RAIDReading{
		Storage: hwraid.Storage{Controllers: []hwraid.Controller{{ID: "c", Model: "H755",
			Volumes: []hwraid.Volume{{ID: "0", Health: hwraid.Degraded}}, Drives: []hwraid.Drive{{ID: "1", Health: hwraid.Failed}}}}},
		Lost: []hwraid.LostDrive{{Controller: "c", ID: "1", Volume: "0", Bay: "bay 1", Serial: "S1"},
			{Controller: "c", ID: "2", Volume: "0", Bay: "bay 2", Serial: "S2"}}}}
	want := []string{"the drive in bay 1 (serial S1) on H755 has failed",
		"RAID volume 0 on H755 is degraded, and the drive in bay 2 (serial S2) is missing"}
	if got := Faults(m); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := Describe(m.Faults(), nil)[0], "the drive in bay 1 (serial S1) on controller c has failed"; got != want {
		t.Errorf("of the past: got %q, want %q", got, want)
	}
}
