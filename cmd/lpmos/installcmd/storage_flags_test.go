package installcmd

import (
	"reflect"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/view"
)

var dataSpecs = map[string]fleet.DataDisks{
	"raid=1 mount=/srv":                               {RAID: wire.RAID1, Mount: "/srv"},
	"disks=hdd,>4TB count=4 fs=xfs mount=/data/{n}":   {Disks: "hdd,>4TB", Count: 4, Filesystem: "xfs", Mount: "/data/{n}"},
	`disks="ssd <1TB"  raid=raid10 mount=/srv`:        {Disks: "ssd <1TB", RAID: wire.RAID10, Mount: "/srv"},
	`disks=model="PM 983" mount=/srv`:                 {Disks: `model="PM 983"`, Mount: "/srv"},
	"volume=/a,size=30%,fs=xfs volume=/b disks=S1,S2": {Disks: "S1,S2", Volumes: []fleet.DataVolume{{Mount: "/a", Size: "30%", Filesystem: "xfs"}, {Mount: "/b"}}},
}

func TestParseData(t *testing.T) {
	t.Parallel()
	for text, want := range dataSpecs {
		got, err := parseData(text)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v", text, got, err)
		}
	}
	for text, want := range map[string]string{
		"raid=1":                    "mount=/srv",
		"raid=7 mount=/srv":         "0, 1, 5, 6 or 10",
		"disks=hdd >4TB mount=/srv": "disks=hdd,>4TB",
		"disks=hdd,mount=/srv":      "with spaces",
		`disks="hdd mount=/srv`:     "closing quote",
		"count=0 mount=/srv":        "count=2",
		"fs=zfs mount=/srv":         "ext4 or xfs",
		"mount=/a mount=/b":         "a separate --data",
		"mount=/a volume=/b":        "cannot be combined with volume=",
		"volume=/a size=1TB":        "volume=/srv,size=200GB",
		"volume=/a:200GB":           ",size=200GB",
	} {
		_, err := parseData(text)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q in it", text, err, want)
		}
	}
}

// What preset show prints can be typed again.
func FuzzParseData(f *testing.F) {
	for text := range dataSpecs {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d, err := parseData(text)
		if err != nil {
			return
		}
		shown := view.DataText(d)
		again, err := parseData(shown)
		if err != nil || !reflect.DeepEqual(again, d) {
			t.Errorf("%q is %+v, but %q is %+v, %v", text, d, shown, again, err)
		}
	})
}
