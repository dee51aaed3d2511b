package fleet

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

func TestSettingsOfDataDisksAreChecked(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ data, field, says string }{
		{`{"mount":"/srv"}`, "", ""},
		{`{"raid":"1","mount":"/srv"},{"disks":"hdd,>1TB","raid":"RAID10","filesystem":"xfs","mount":"/srv/db"},{"mount":"/data{n}"}`, "", ""},
		{`{"volumes":[{"mount":"/a","size":"30%"},{"mount":"/b","size":"1.5TB"},{"mount":"/var/lib/docker"}]}`, "", ""},
		{`{}`, "data[0].mount", "require a mount point"},
		{`{"mount":"srv/"}`, "data[0].mount", "use /srv"},
		{`{"mount":"/srv/../etc"}`, "data[0].mount", "normalized absolute path"},
		{`{"mount":"/my data"}`, "data[0].mount", "only letters"},
		{`{"mount":"/$(id)"}`, "data[0].mount", "only letters"},
		{`{"mount":"/` + strings.Repeat("a", 128) + `"}`, "data[0].mount", "limit of 128 bytes"},
		{`{"mount":"/"}`, "data[0].mount", "is reserved for the OS"},
		{`{"mount":"/usr/local"}`, "data[0].mount", "is reserved for the OS"},
		{`{"mount":"/lib{n}"}`, "data[0]", "/lib32 is reserved for the OS"},
		{`{"mount":"/var"}`, "data[0].mount", "lpmos image prepare NAME --var"},
		{`{"mount":"/srv"},{"mount":"/srv"}`, "data[1]", "specified twice"},
		{`{"mount":"/d{n}"},{"mount":"/d7"}`, "data[1]", "specified twice"},
		{`{"mount":"/d{n}","count":2},{"mount":"/d7"}`, "", ""},
		{`{"mount":"/a/b"},{"mount":"/a-b"}`, "data[1]", "both be named a-b"},
		{`{"mount":"/srv/db"},{"mount":"/srv"}`, "data[1]", "list /srv first"},
		{`{"raid":"4","mount":"/srv"}`, "data[0].raid", "0, 1, 5, 6 or 10"},
		{`{"raid":"6","count":3,"mount":"/srv"}`, "data[0].raid", "at least 4 disks"},
		{`{"raid":"5","disks":"A,B","mount":"/srv"}`, "data[0].raid", "at least 3 disks"},
		{`{"raid":"1","mount":"/d{n}"}`, "data[0].mount", "cannot contain {n}"},
		{`{"count":2,"mount":"/srv"}`, "data[0].mount", "specify a RAID level"},
		{`{"count":-1,"mount":"/srv"}`, "data[0].count", "1 to 128"},
		{`{"count":1,"disks":"A,B","mount":"/d{n}"}`, "data[0].count", "omit the count"},
		{`{"disks":"A,a","mount":"/d{n}"}`, "data[0].disks", "listed twice"},
		{`{"disks":"A,","mount":"/d{n}"}`, "data[0].disks", "empty entry"},
		{`{"disks":" ","mount":"/d{n}"}`, "data[0].disks", "invalid disk list"},
		{`{"disks":"A,/dev/sdb","mount":"/d{n}"}`, "data[0].disks", "different disk at the next boot"},
		{`{"filesystem":"btrfs","mount":"/srv"}`, "data[0].filesystem", "ext4 or xfs"},
		{`{"mount":"/srv","volumes":[{"mount":"/a"}]}`, "data[0].mount", "not both"},
		{`{"volumes":[{"mount":"/a"},{"mount":"/b"}]}`, "data[0].volumes[1].size", "only one volume can use"},
		{`{"volumes":[{"mount":"/a","size":"200"}]}`, "data[0].volumes[0].size", "200GB"},
		{`{"volumes":[{"mount":"/a{n}"}]}`, "data[0].volumes[0].mount", "only letters"},
		{`{"volumes":[{"mount":"/a","size":"60%"},{"mount":"/b","size":"50%"}]}`, "data[0].volumes", "110%"},
		{`{"volumes":[{"mount":"/a","size":"100%"},{"mount":"/b"}]}`, "data[0].volumes", "leaves no space"},
		{strings.Repeat(`{"mount":"/a"},`, 16) + `{}`, "data", "the limit is 16"},
	} {
		err := Settings{Data: dataOf(t, c.data)}.Check()
		refusal, _ := err.(*Error)
		if (err == nil) != (c.field == "") || err != nil && (refusal.Field != c.field || !strings.Contains(refusal.Message, c.says)) {
			t.Errorf("%.90s: got %#v, want %q in field %q", c.data, err, c.says, c.field)
		}
	}
	for _, set := range []Settings{{OldData: "yes"}, {Mirror: true, Disk: "A,B,C"}, {Mirror: true, Erase: wire.EraseQuick}} {
		if set.Check() == nil || SpecOf(set).Check() == nil {
			t.Errorf("%s is accepted", plain.JSON(set))
		}
	}
}

func dataOf(t testing.TB, entries string) (data []DataDisks) {
	t.Helper()
	if err := json.Unmarshal([]byte("["+entries+"]"), &data); err != nil {
		t.Fatal(err)
	}
	return data
}

// Disks are found again by these names.
func TestTheNamesOfDataSetsDoNotChange(t *testing.T) {
	t.Parallel()
	for entry, want := range map[string]string{
		`{"mount":"/srv"}`:            "srv",
		`{"mount":"/var/lib/My_SQL"}`: "var-lib-my-sql",
		`{"mount":"/disk{n}"}`:        "disk1",
		`{"mount":"/d{n}"}`:           "data-d1",
		`{"mount":"/esp"}`:            "data-esp",
		`{"mount":"/_"}`:              "data",
		`{"mount":"/log-vg"}`:         "log-vg-data",
		`{"volumes":[{"mount":"/srv","size":"9%"},{"mount":"/log"}]}`: "log-vg",
		`{"mount":"/var/lib/postgresql/17/main/base"}`:                "var-lib-postgresql2d004c",
	} {
		if got := dataOf(t, entry)[0].SetName(1); got != want {
			t.Errorf("%s is named %s, want %s", entry, got, want)
		}
	}
}

func TestStorageNeedsACurrentAgent(t *testing.T) {
	t.Parallel()
	set := Settings{Image: "debian-12", Mirror: true}
	r := newRig(t)
	r.must(RaiseLevel{Level: LevelRacks}, PutNode{Node{ID: "n1", Name: "old", Level: LevelRacks}}, readyImage(), firstAgentReport("boot-1", fourDisks()...))
	r.must(RaiseLevel{Level: Level}, readyImage())
	_, err := r.s.MakePlan(r.machine("m1"), SpecOf(set), r.s.Image(set.Image))
	wantError(t, err, "network boot the machine again")
}

func wantError(t *testing.T, err error, says string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), says) {
		t.Errorf("got %v, want an error with %q", err, says)
	}
}

// Whatever passes the checks has harmless names, and a plan that gives each disk one part.
func FuzzDataDisks(f *testing.F) {
	f.Add("", "1", 0, "/srv", "", "")
	f.Add("largest hdd", "", 2, "/data{n}", "", "")
	f.Add("C,D", "raid0", 0, "", "/var/lib/x_y", "30%")
	f.Add(">1TB", "", 0, "", "/snapshot", "1.5TB")
	safe := regexp.MustCompile(`^[a-z][a-z0-9-]{0,27}$|^[0-9][a-z0-9-]{1,27}$`)
	m := &Machine{Name: "m", Inventory: &wire.Inventory{Disks: fourDisks()}}
	img := readyImage().Image
	f.Fuzz(func(t *testing.T, disks, raid string, count int, mount, volume, size string) {
		entry := DataDisks{Disks: disks, RAID: wire.RAIDLevel(raid), Count: count, Mount: mount}
		if volume != "" {
			entry.Volumes = []DataVolume{{Mount: volume, Size: size}, {Mount: "/rest"}}
		}
		set := Settings{Data: []DataDisks{entry}}
		if set.Check() != nil {
			return
		}
		p, err := current().MakePlan(m, SpecOf(set), &img)
		if err != nil {
			return
		}
		checkStoragePlan(t, &p, set)
		for _, made := range p.Storage.Data {
			var sizes uint64
			for _, v := range made.Volumes {
				sizes += v.SizeBytes
				if strings.ContainsAny(v.Mount, " \t\n\\'\"$`#%{") || v.Name != "" && !safe.MatchString(v.Name) {
					t.Errorf("volume %+v", v)
				}
			}
			if !safe.MatchString(made.Name) || sizes > made.SizeBytes {
				t.Errorf("set %+v", made)
			}
		}
	})
}
