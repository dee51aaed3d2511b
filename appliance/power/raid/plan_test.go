package raid

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// twoKinds has the SSDs S0 to S3 of 480 GB and the HDDs S4 to S7 of 4 TB on controller A, after the edits.
func twoKinds(edits ...storageEdit) hwraid.Storage {
	c := hwraid.Controller{ID: "A", Levels: []string{"0", "1", "5", "10"}}
	for i := range 8 {
		d := hwraid.Drive{ID: fmt.Sprint(i), Bay: fmt.Sprint("bay ", i), Serial: fmt.Sprint("S", i), Model: "MZ7 Pro",
			SizeBytes: 480103981056, Media: "ssd", Protocol: "sata", Health: hwraid.OK, Use: hwraid.Unused}
		if i >= 4 {
			d.Model, d.SizeBytes, d.Media, d.Protocol = "Exos", 4000787030016, "hdd", "sas"
		}
		c.Drives = append(c.Drives, d)
	}
	s := hwraid.Storage{Controllers: []hwraid.Controller{c}}
	for _, edit := range edits {
		edit(&s)
	}
	return s
}

type storageEdit func(*hwraid.Storage)

func editDrives(edit func(*hwraid.Drive), bays ...int) storageEdit {
	return func(s *hwraid.Storage) {
		for _, bay := range bays {
			edit(&s.Controllers[0].Drives[bay])
		}
	}
}

func usedAs(use hwraid.Use, bays ...int) storageEdit {
	return editDrives(func(d *hwraid.Drive) { d.Use = use }, bays...)
}

func modelled(model string) storageEdit {
	return func(s *hwraid.Storage) { s.Controllers[0].Model = model }
}

func deadIn(bays ...int) storageEdit {
	return editDrives(func(d *hwraid.Drive) {
		*d = hwraid.Drive{ID: d.ID, Bay: d.Bay, Use: d.Use, Health: hwraid.Failed}
	}, bays...)
}

func withVolume(level string, health hwraid.Health, bays ...int) storageEdit {
	return func(s *hwraid.Storage) {
		v := hwraid.Volume{ID: "239", Level: level, Health: health, WWN: "600a"}
		for _, bay := range bays {
			v.Drives = append(v.Drives, fmt.Sprint(bay))
		}
		usedAs(hwraid.Member, bays...)(s)
		s.Controllers[0].Volumes = append(s.Controllers[0].Volumes, v)
	}
}

func secondController(s *hwraid.Storage) {
	c := hwraid.Controller{ID: "BOSS 1", Levels: []string{"1"}, Drives: twoKinds().Controllers[0].Drives[:2]}
	c.Drives[0].Serial, c.Drives[1].Serial = "B0", "B1"
	s.Controllers = append(s.Controllers, c)
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
		t.Errorf("got error %v, want %q", err, want)
	}
}

func TestCheckRequest(t *testing.T) {
	for _, c := range [][3]string{
		{"1", "count=2 ssd"}, {"raid1", "A,B"}, {" RAID 10 ", "hdd >= 1 TB"}, {"0", "count=1"}, {"50", "count=9"},
		{"1", "100G,200G"}, {"1", `COUNT=2 controller="a b" model="x y" 480 GB`},
		{"", "ssd", "invalid RAID level"}, {"7", "ssd", "invalid RAID level"}, {"1", " ", "names no drives"},
		{"1", "count=3", "exactly 2"}, {"1", "sdd", "is no rule"}, {"5", "A,B", "at least 3"}, {"10", "count=5", "even"},
		{"50", "count=7", "equal groups"}, {"60", "count=6", "equal groups"}, {"1", "A,a", "twice"}, {"1", "A,,B", "empty"},
		{"1", "count=0", "one count"}, {"1", "count=2 count=2", "one count"}, {"1", "count=2 sdd", "invalid rule"},
		{"1", "count=2 A,B", "invalid rule"}, {"1", "<1XB", "invalid rule"}, {"1", "vendor=x", "model=TEXT"},
		{"1", "not controller=A ssd", "negated"}, {"1", "controller=", "one controller"}, {"1", `model="x`, "names no"},
	} {
		t.Run(c[0]+" "+c[1], func(t *testing.T) { wantError(t, CheckRequest(c[0], c[1]), c[2]) })
	}
}

func TestPlanCreate(t *testing.T) {
	mirror := withVolume("1", hwraid.OK, 0, 1)
	larger := editDrives(func(d *hwraid.Drive) { d.SizeBytes = 960197124096 }, 2, 3)
	failing := editDrives(func(d *hwraid.Drive) { d.Health = hwraid.Failing }, 0)
	for _, c := range []struct {
		name          string
		storage       hwraid.Storage
		level, drives string
		want, problem string
	}{
		{"first bays", twoKinds(), "1", "count=2 ssd", "S0 S1", ""},
		{"all that match", twoKinds(), "5", "hdd", "S4 S5 S6 S7", ""},
		{"size and model", twoKinds(larger), "1", "960GB model=mz7", "S2 S3", ""},
		{"serials", twoKinds(), "1", "s3, S1", "S1 S3", ""},
		{"smallest", twoKinds(larger), "1", "smallest", "S0 S1", ""},
		{"largest beside a mirror", twoKinds(larger, mirror), "1", "ssd largest", "S2 S3", ""},
		{"skips a failing drive", twoKinds(failing), "1", "ssd", "S1 S2", ""},
		{"controller", twoKinds(secondController), "1", `controller="boss 1"`, "B0 B1", ""},
		{"only one has the level", twoKinds(secondController), "5", "ssd", "S0 S1 S2 S3", ""},
		{"repeat", twoKinds(mirror), "1", "count=2 ssd", "volume 239", ""},
		{"repeat of smallest", twoKinds(larger, mirror), "1", "smallest", "volume 239", ""},
		{"repeat of serials", twoKinds(mirror), "1", "S1,S0", "volume 239", ""},
		{"second mirror", twoKinds(mirror), "1", "S2,S3", "S2 S3", ""},
		{"mirror of another kind", twoKinds(mirror), "1", "hdd", "S4 S5", ""},
		{"degraded", twoKinds(withVolume("1", hwraid.Degraded, 0, 1), deadIn(1)), "1", "ssd 480GB", "", "not healthy"},
		{"pulled member", twoKinds(withVolume("1", hwraid.Degraded, 0)), "1", "ssd", "", "not healthy"},
		{"failing member", twoKinds(mirror, failing), "1", "S0,S1", "", "not healthy"},
		{"unknown members", twoKinds(withVolume("1", hwraid.OK)), "1", "ssd", "", "may already match"},
		{"unknown level", twoKinds(withVolume("", hwraid.OK, 0, 1)), "1", "ssd", "", "may already match"},
		{"two kinds", twoKinds(), "1", "count=2", "", "'count=2 ssd sata 480GB' or 'count=2 hdd sas 4TB'"},
		{"a dead drive does not redirect", twoKinds(larger, deadIn(0)), "1", "ssd", "", "2 different sets"},
		{"a foreign drive does not redirect", twoKinds(larger, usedAs(hwraid.Foreign, 0)), "1", "ssd", "", "2 different sets"},
		{"all, but one is dead", twoKinds(deadIn(7)), "5", "hdd", "", "bay 7: health is failed"},
		{"odd number", twoKinds(usedAs(hwraid.Spare, 7)), "10", "hdd", "", "even number"},
		{"none match", twoKinds(), "1", "nvme", "", "too few match"},
		{"unknown media", twoKinds(editDrives(func(d *hwraid.Drive) { d.Media = "" }, 0, 1, 2)), "1", "ssd", "", "too few"},
		{"level", twoKinds(), "6", "hdd", "", "choose from RAID 0, 1, 5, 10"},
		{"a BOSS", twoKinds(modelled("BOSS-S2"), usedAs(hwraid.NonRAID, 0, 1, 2, 3)), "1", "ssd", "S0 S1", ""},
		{"an HPE SR", twoKinds(modelled("HPE SR932i-p Gen11"), usedAs(hwraid.NonRAID, 0, 1)), "1", "S0,S1", "S0 S1", ""},
		{"a PERC", twoKinds(modelled("PERC H755 Front"), usedAs(hwraid.NonRAID, 0, 1)), "1", "S0,S1", "", "ConvertToRAID"},
		{"non-RAID", twoKinds(usedAs(hwraid.NonRAID, 0, 1, 2, 3)), "1", "ssd", "", "ConvertToRAID"},
		{"foreign", twoKinds(usedAs(hwraid.Foreign, 0)), "1", "S0,S1", "", "ClearForeignConfig"},
		{"spare", twoKinds(usedAs(hwraid.Spare, 0)), "1", "S0,S1", "", "hot spare"},
		{"locked", twoKinds(usedAs(hwraid.Locked, 0)), "1", "S0,S1", "", "unlock"},
		{"in use", twoKinds(mirror), "1", "S1,S2", "", "in volume 239"},
		{"mixed", twoKinds(), "1", "S0,S4", "", "cannot mix"},
		{"two controllers", twoKinds(secondController), "1", "S0,B0", "", "different controllers"},
		{"unknown serial", twoKinds(), "1", "S0,X", "", "no drive has"},
		{"duplicate serials", twoKinds(editDrives(func(d *hwraid.Drive) { d.Serial = "X" }, 0, 1, 2)), "1", "ssd", "", "unique"},
		{"no controller", hwraid.Storage{}, "1", "ssd", "", "no storage controller"},
	} {
		t.Run(c.name, func(t *testing.T) {
			change, existing, err := PlanCreate(c.storage, c.level, c.drives)
			wantError(t, err, c.problem)
			var got []string
			for _, d := range change.Drives {
				got = append(got, d.Serial)
			}
			if existing != nil {
				got = append(got, "volume", existing.ID)
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestSuggestedRulesResolveTheAmbiguity(t *testing.T) {
	s := twoKinds(secondController)
	_, _, err := PlanCreate(s, "1", "count=2")
	rules := regexp.MustCompile(`'(.*?)'`).FindAllStringSubmatch(fmt.Sprint(err), -1)
	if len(rules) != 3 {
		t.Fatalf("got %v, want three rules", err)
	}
	for i, want := range []string{"S0", "S4", "B0"} {
		change, _, err := PlanCreate(s, "1", rules[i][1])
		if err != nil || change.Drives[0].Serial != want {
			t.Errorf("%s: got %v, %v, want a volume from %s", rules[i][1], change, err, want)
		}
	}
}

func TestPlanDelete(t *testing.T) {
	mirror := withVolume("1", hwraid.OK, 0, 1)
	twice := twoKinds(mirror, secondController)
	twice.Controllers[1].Volumes = twice.Controllers[0].Volumes
	for _, c := range []struct {
		storage         hwraid.Storage
		volume, problem string
	}{
		{twoKinds(mirror), "239", ""}, {twoKinds(mirror, deadIn(1)), "239", ""}, {twice, "A/239", ""},
		{twice, "239", "A/239 or BOSS 1/239"}, {twoKinds(mirror), "1", "choose from A/239"}, {twoKinds(), "1", "no RAID volumes"},
		{twoKinds(withVolume("1", hwraid.OK)), "239", "does not identify"},
		{twoKinds(mirror, editDrives(func(d *hwraid.Drive) { d.Serial = "" }, 0)), "239", "does not identify"},
	} {
		change, err := PlanDelete(c.storage, c.volume)
		wantError(t, err, c.problem)
		want := hwraid.Change{Action: hwraid.Delete, Controller: "A", Level: "1", Volume: "239", WWN: "600a",
			Drives: c.storage.Controllers[0].Drives[:2]}
		if err == nil && !reflect.DeepEqual(change, want) {
			t.Errorf("got %+v, want %+v", change, want)
		}
	}
}

func TestCheckMembers(t *testing.T) {
	change, err := PlanDelete(twoKinds(withVolume("5", hwraid.Degraded, 0, 1, 2), deadIn(2)), "239")
	wantError(t, err, "")
	for list, want := range map[string]bool{"S0,S1": true, "s1, S0,bay 2": true, "S0": false, "": false,
		"S0,S1,S3": false, "S0,S0": false, "S0,bay 1": false, "S0,S1,": false} {
		if err := CheckMembers(change, strings.Split(list, ",")); (err == nil) != want {
			t.Errorf("%q: got %v, want accepted: %v", list, err, want)
		}
	}
}

func TestVerifyAndIsDone(t *testing.T) {
	mirror := withVolume("1", hwraid.OK, 0, 1)
	create, _, err := PlanCreate(twoKinds(), "1", "ssd")
	wantError(t, err, "")
	remove, err := PlanDelete(twoKinds(mirror), "239")
	wantError(t, err, "")
	swapped := editDrives(func(d *hwraid.Drive) { d.Serial = "NEW" }, 1)
	starting := func(s *hwraid.Storage) { s.Controllers[0].Drives = nil }
	for _, c := range []struct {
		change  hwraid.Change
		storage hwraid.Storage
		problem string
		done    bool
	}{
		{create, twoKinds(), "", false},
		{create, twoKinds(deadIn(7)), "", false},
		{create, twoKinds(swapped), `bay 1 now has the serial number "NEW"`, false},
		{create, twoKinds(editDrives(func(d *hwraid.Drive) { d.SizeBytes++ }, 0)), "bytes", false},
		{create, twoKinds(usedAs(hwraid.Foreign, 0)), "foreign", false},
		{create, twoKinds(starting), "missing", false},
		{create, twoKinds(mirror), "in volume 239", true},
		{create, twoKinds(mirror, swapped), "NEW", false},
		{create, twoKinds(withVolume("0", hwraid.OK, 0, 1)), "in volume", false},
		{create, twoKinds(withVolume("1", hwraid.OK, 0, 1, 2)), "in volume", false},
		{remove, twoKinds(mirror), "", false},
		{remove, twoKinds(mirror, swapped), "NEW", false},
		{remove, twoKinds(withVolume("1", hwraid.OK, 0, 1, 2)), "has joined", false},
		{remove, twoKinds(withVolume("0", hwraid.OK, 0, 1)), "now RAID 0", false},
		{remove, twoKinds(mirror, func(s *hwraid.Storage) { s.Controllers[0].Volumes[0].WWN = "600b" }), "identifier", true},
		{remove, twoKinds(), "no longer listed", true},
		{remove, twoKinds(starting), "no longer listed", false},
		{remove, hwraid.Storage{}, "controller A", false},
	} {
		t.Run(string(c.change.Action)+" "+c.problem, func(t *testing.T) {
			wantError(t, Verify(c.storage, c.change), c.problem)
			if _, done := IsDone(c.storage, c.change); done != c.done {
				t.Errorf("got done %v, want %v", done, c.done)
			}
		})
	}
}

// FuzzRule checks that any plan passes Verify, and that repeating the request after the change takes no more drives.
func FuzzRule(f *testing.F) {
	for _, seed := range []string{"count=2 ssd", "S0,S1", "largest", `controller="A" not hdd <= 1 TB`, "model=*", `"`, "count"} {
		f.Add("1", seed)
		f.Add("RAID 0", seed)
	}
	f.Fuzz(func(t *testing.T, level, drives string) {
		s := twoKinds(secondController)
		change, _, err := PlanCreate(s, level, drives)
		if err != nil {
			return
		}
		wantError(t, CheckRequest(level, drives), "")
		wantError(t, Verify(s, change), "")
		v := hwraid.Volume{ID: "1", Level: change.Level}
		for _, d := range change.Drives {
			v.Drives = append(v.Drives, d.ID)
		}
		controllerOf(s, change).Volumes = []hwraid.Volume{v}
		if again, existing, err := PlanCreate(s, level, drives); existing == nil {
			t.Errorf("the repeat got %+v, %v, want the existing volume", again, err)
		}
	})
}
