package planner

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

func planOf(t *testing.T, inv wire.Inventory, disk string, img *planning.Image) (wire.Plan, error) {
	t.Helper()
	return planFor(idleMachine(inv), settings.Settings{Disk: disk}, img)
}

func TestWhichDiskIsErased(t *testing.T) {
	removable := func(d *wire.Disk) { d.Removable = true }
	usb := func(d *wire.Disk) { d.Transport = "usb" }
	fc := func(d *wire.Disk) { d.Transport = "fc" }
	iscsi := func(d *wire.Disk) { d.Transport = "iscsi" }
	readOnly := func(d *wire.Disk) { d.ReadOnly = true }
	native4k := func(d *wire.Disk) { d.LogicalSector = 4096 }
	unreadable := func(d *wire.Disk) { d.Contents.Unreadable = "I/O error" }
	wwn := func(w string) func(*wire.Disk) { return func(d *wire.Disk) { d.WWN = w } }
	whole := func(s string) func(*wire.Disk) { return func(d *wire.Disk) { d.Contents.Signatures = []string{s} } }
	part := func(s string) func(*wire.Disk) {
		return func(d *wire.Disk) { d.Contents.Partitions = []wire.Partition{{Filesystem: s}} }
	}
	cases := []struct {
		name  string
		disks []wire.Disk
		named string
		want  string // serial
		code  refusal.Code
		says  string // in the error, or in the warnings
	}{
		{"the only one", []wire.Disk{disk("A", 100)}, "", "A", "", ""},
		{"the smallest that fits", []wire.Disk{disk("A", 100), disk("B", 1), disk("C", 50)}, "", "C", "", "smallest of 2"},
		{"the first by id of equal ones", []wire.Disk{disk("B", 50), disk("A", 50)}, "", "A", "", "smallest of 2"},
		{"one that holds an OS", []wire.Disk{disk("A", 100, part("ext4"))}, "", "A", "", ""},
		{"the one named by serial", []wire.Disk{disk("A", 50), disk("B", 100)}, "b", "B", "", ""},
		{"the one named by WWN", []wire.Disk{disk("A", 50), disk("B", 100, wwn("0xABC"))}, "0xabc", "B", "", ""},
		{"exactly the image and the seed", []wire.Disk{{Serial: "A", SizeBytes: 2*gb + planning.SeedBytes}}, "", "A", "", ""},

		{"no disks", nil, "", "", refusal.Conflict, "no suitable disk for"},
		{"named, not there", []wire.Disk{disk("A", 50)}, "Z", "", refusal.Invalid, `"Z"`},
		{"two answer to the name", []wire.Disk{disk("A", 50, wwn("X")), disk("X", 60)}, "X", "", refusal.Invalid, "2 disks"},
		{"two answer to the name, one of them too small", []wire.Disk{disk("A", 1, wwn("X")), disk("X", 60)}, "X", "", refusal.Invalid, "2 disks"},
		{"a byte too small", []wire.Disk{{Serial: "A", SizeBytes: 2*gb + planning.SeedBytes - 1}}, "", "", refusal.Conflict, "too small"},
		{"named, too small", []wire.Disk{disk("A", 1)}, "A", "", refusal.Conflict, "too small"},
		{"has 4096-byte sectors", []wire.Disk{disk("A", 50, native4k)}, "", "", refusal.Conflict, "4096"},
		{"named, has 4096-byte sectors", []wire.Disk{disk("A", 50, native4k)}, "A", "", refusal.Conflict, "4096"},
		{"read-only", []wire.Disk{disk("A", 50, readOnly)}, "", "", refusal.Conflict, "read-only"},
		{"named, read-only", []wire.Disk{disk("A", 50, readOnly)}, "A", "", refusal.Conflict, "read-only"},
		{"neither serial nor WWN nor path", []wire.Disk{disk("", 50)}, "", "", refusal.Conflict, "did not report its path"},
		{"twins that cannot be told apart", []wire.Disk{disk("A", 50), disk("A", 50)}, "", "", refusal.Conflict, "mistaken"},
		{"twins are left for a third", []wire.Disk{disk("A", 50), disk("A", 50), disk("B", 90)}, "", "B", "", ""},

		{"removable", []wire.Disk{disk("A", 50, removable)}, "", "", refusal.Conflict, "removable"},
		{"on USB", []wire.Disk{disk("A", 50, usb)}, "", "", refusal.Conflict, "removable"},
		{"removable, named", []wire.Disk{disk("A", 50, removable)}, "A", "A", "", "removable"},
		{"removable, so the other", []wire.Disk{disk("A", 50, removable), disk("B", 90)}, "", "B", "", ""},
		{"on a storage network", []wire.Disk{disk("A", 50, fc)}, "", "", refusal.Conflict, "network storage"},
		{"on a storage network, named", []wire.Disk{disk("A", 50, iscsi)}, "A", "A", "", "network storage"},
		{"on a storage network, so the larger", []wire.Disk{disk("A", 50, iscsi), disk("B", 60, fc), disk("C", 90)}, "", "C", "", ""},
		{"not readable", []wire.Disk{disk("A", 50, unreadable)}, "", "", refusal.Conflict, "I/O error"},
		{"not readable, named", []wire.Disk{disk("A", 50, unreadable)}, "A", "A", "", "I/O error"},
	}
	for _, storage := range []string{"vmfs", "gpfs", "zfs", "ceph", "lvm2", "md", "bcache", "luks"} {
		for where, holds := range map[string]func(*wire.Disk){"whole disk": whole(storage), "partition": part(storage)} {
			cases = append(cases, []struct {
				name  string
				disks []wire.Disk
				named string
				want  string
				code  refusal.Code
				says  string
			}{
				{storage + " on the " + where, []wire.Disk{disk("A", 50, holds)}, "", "", refusal.Conflict, storage},
				{storage + " on the " + where + ", named", []wire.Disk{disk("A", 50, holds)}, "A", "A", "", storage},
				{storage + " on the " + where + ", so the other", []wire.Disk{disk("A", 50, holds), disk("B", 90)}, "", "B", "", ""},
			}...)
		}
	}
	img := debian()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			inv := inventory(c.disks...)
			m := idleMachine(inv)
			p, err := planFor(m, settings.Settings{Disk: c.named}, img)
			if refusal.CodeOf(err) != c.code {
				t.Fatalf("error %v, want code %q", err, c.code)
			}
			if err != nil {
				if !strings.Contains(err.Error(), c.says) {
					t.Errorf("the error does not say %q: %v", c.says, err)
				}
				return
			}
			if p.Erase.Serial != c.want {
				t.Errorf("disk %s is erased, want %s", p.Erase.Serial, c.want)
			}
			if len(p.Untouched) != len(c.disks)-1 {
				t.Errorf("%d of the other %d disks are named", len(p.Untouched), len(c.disks)-1)
			}
			if c.says == "" && len(p.Warnings) > 0 || !strings.Contains(strings.Join(p.Warnings, "; "), c.says) {
				t.Errorf("warnings %q, want one that says %q", p.Warnings, c.says)
			}
		})
	}
}

func TestAnImageTooLargeForAnyNumberIsRefused(t *testing.T) {
	img := debian()
	img.SizeBytes = ^uint64(0)
	inv := inventory(sda())
	if _, err := planFor(idleMachine(inv), settings.Settings{}, img); refusal.CodeOf(err) != refusal.Conflict {
		t.Errorf("a disk was found for it (%v)", err)
	}
}

func TestTheOrderOfDiscoveryDoesNotChangeAPlan(t *testing.T) {
	plan := func(disks ...wire.Disk) string {
		inv := inventory(disks...)
		img := debian()
		p, err := planFor(idleMachine(inv), settings.Settings{}, img)
		if err != nil {
			t.Fatal(err)
		}
		return p.Hash()
	}
	a, b, c := disk("A", 50), disk("B", 90), disk("C", 90)
	want := plan(a, b, c)
	a.Name, b.Name = b.Name, a.Name
	if got := plan(c, b, a); got != want {
		t.Error("the same disks under other names gave another plan")
	}
}

func TestADiskWithoutSerialIsKnownByItsPath(t *testing.T) {
	t.Parallel()
	vda, vdb := pathOnly("vda", "pci-0000:00:04.0", 50), pathOnly("vdb", "pci-0000:00:05.0", 50)
	p, err := planOf(t, inventory(vda), "", debian())
	if err != nil || p.Erase.Path != "pci-0000:00:04.0" {
		t.Fatalf("the only disk: %v, %+v", err, p.Erase)
	}
	says(t, "notes", p.Notes, "pci-0000:00:04.0")
	says(t, "warnings", p.Warnings)
	if p, err = planOf(t, inventory(vda, vdb), "/dev/disk/by-path/pci-0000:00:05.0", debian()); err != nil || p.Erase.Name != "vdb" {
		t.Fatalf("the second of two: %v, %+v", err, p.Erase)
	}
	says(t, "warnings", p.Warnings, "no serial number or WWN")
	if len(p.Untouched) != 1 || p.Untouched[0].Path != vda.Path {
		t.Errorf("untouched: %+v", p.Untouched)
	}
}

// Two disks without unique serial numbers: the blank one must not hide the other.
func TestTwoDisksWithTheSameNumbersAreNotTwoPaths(t *testing.T) {
	t.Parallel()
	blank := disk("0123456789", 50, func(d *wire.Disk) { d.Name, d.WWN = "sda", "naa.5000000000000001" })
	full := blank
	full.Name, full.Contents = "sdb", wire.Contents{Table: "gpt", Partitions: []wire.Partition{{Number: 1, Filesystem: "ext4"}}}
	for _, named := range []string{"", "smallest", blank.Serial} {
		if p, err := planOf(t, inventory(blank, full), named, debian()); err == nil {
			t.Errorf("named %q: erases %s (%+v)", named, p.Erase.Name, p.Untouched)
		}
	}
}

func TestTwoPathsAreOneDisk(t *testing.T) {
	t.Parallel()
	a := disk("S1", 50, func(d *wire.Disk) { d.Name, d.WWN = "sda", "naa.5000c500a0b1c2d3" })
	b := a
	b.Name = "sdb"
	for _, named := range []string{"", "S1", "naa.5000c500a0b1c2d3"} {
		p, err := planOf(t, inventory(a, b, disk("OTHER", 90)), named, debian())
		if err != nil || p.Erase.Serial != "S1" || len(p.Untouched) != 1 {
			t.Fatalf("named %q: %v, erase %+v, %d untouched", named, err, p.Erase, len(p.Untouched))
		}
		says(t, "notes", p.Notes, "sda and sdb are multiple paths to the same disk")
	}
	passive := a
	passive.Contents.Unreadable = "input/output error"
	if p, err := planOf(t, inventory(passive, b), "", debian()); err != nil || p.Erase.Name != "sdb" || p.Erase.Contents.Unreadable != "" {
		t.Errorf("with a passive path: %v, %+v", err, p.Erase)
	}
	b.Serial = "S2" // some makers give one WWN to many disks
	if p, err := planOf(t, inventory(a, b), "S2", debian()); err != nil || p.Erase.Name != "sdb" || len(p.Untouched) != 1 {
		t.Errorf("two disks of one WWN: %v, %+v", err, p.Erase)
	}
}

func TestWhatEndsOnOneDiskIsOrdinaryData(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"lvm2", "md", "zfs"} {
		local := disk("A", 50, func(d *wire.Disk) {
			d.Contents = wire.Contents{Partitions: []wire.Partition{{Number: 1, Filesystem: kind}}, Local: []string{kind}}
		})
		if p, err := planOf(t, inventory(local), "", debian()); err != nil || len(p.Warnings) > 0 {
			t.Errorf("%s on one disk: %v, warnings %q", kind, err, p.Warnings)
		}
	}
	for _, kind := range []string{"vsan", "storage-spaces", "ldm", "isw-raid", "ddf-raid"} {
		member := disk("A", 50, func(d *wire.Disk) { d.Contents.Signatures = []string{kind} })
		if _, err := planOf(t, inventory(member), "", debian()); err == nil || !strings.Contains(err.Error(), kind) {
			t.Errorf("%s was chosen without being named (%v)", kind, err)
		}
		if p, err := planOf(t, inventory(member), "A", debian()); err != nil {
			t.Errorf("%s, named: %v", kind, err)
		} else {
			says(t, kind, p.Warnings, kind)
		}
	}
}

func TestDisksByRule(t *testing.T) {
	t.Parallel()
	with := func(d wire.Disk, transport, model string, rotational bool) wire.Disk {
		d.Transport, d.Model, d.Rotational = transport, model, rotational
		return d
	}
	disks := []wire.Disk{
		with(disk("BOSS1", 480), "sata", "DELLBOSS VD", false),
		with(disk("NVME1", 1920), "nvme", "SAMSUNG MZQL21T9HCJR-00A07", false),
		with(disk("NVME2", 960), "nvme", "INTEL SSDPE2KX010T8", false),
		with(disk("HDD1", 8000), "sas", "ST8000NM001A", true),
		with(disk("HDD2", 16000), "sas", "ST16000NM002G", true),
		with(disk("STICK", 32), "usb", "Ultra Fit", false),
	}
	for rule, want := range map[string]string{
		"": "BOSS1", "smallest": "BOSS1", "largest": "HDD2", "nvme": "NVME2", "largest nvme": "NVME1", "hdd": "HDD1", "ssd, largest": "NVME1",
		"ssd <1TB": "BOSS1", "ssd<1TB": "BOSS1", "ssd >500GB": "NVME2", ">=1TB <=2TB": "NVME1", "size>10TB": "HDD2", "900GB-1TB": "NVME2", "size=900GB-1TB": "NVME2",
		"model=BOSS": "BOSS1", "model=*boss*": "BOSS1", `model="DELLBOSS VD"`: "BOSS1", "not nvme not hdd": "BOSS1", "not hdd largest": "NVME1",
		"usb": "STICK", "bus=nvme": "NVME2", "type=hdd": "HDD1", "NVME not model=intel": "NVME1", "nvme1": "NVME1",
	} {
		p, err := planOf(t, inventory(disks...), rule, debian())
		if err != nil || p.Erase.Serial != want {
			t.Errorf("%q: %v, erases %s, want %s", rule, err, p.Erase, want)
		}
	}
	for rule, says := range map[string]string{
		"nvme >4TB": "no disk on this machine matches", "/dev/sda": "may be a different disk", "ssd <1XB": "is not a size", "colour=red": "not one of", "2TB-1TB": "larger size",
		"smalest": `serial number, WWN or path "smalest"`, "ssd =1TB": "is not a comparison", `model="x`: "quotation mark", "not largest": "cannot be negated",
	} {
		if _, err := planOf(t, inventory(disks...), rule, debian()); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: %v, want an error that says %q", rule, err, says)
		}
	}
	spaced := disk("WD WCC 12", 50)
	if p, err := planOf(t, inventory(append(disks, spaced)...), "wd wcc 12", debian()); err != nil || p.Erase.Serial != spaced.Serial {
		t.Errorf("a serial number with spaces: %v, %s", err, p.Erase)
	}
}

func FuzzDiskRule(f *testing.F) {
	for _, s := range []string{"ssd <1TB", `model="a b" not usb`, "largest,hdd", "400GB-1.5TB", "/dev/disk/by-path/pci-0000:00:04.0", "S4EVNX0R", "size>=1e9"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		img := debian()
		inv := inventory(disk("A", 50), pathOnly("vda", "pci-0000:00:04.0", 60))
		p, err := planOf(t, inv, s, img)
		if (err == nil) != p.Erase.Known() || err != nil && refusal.CodeOf(err) == "" {
			t.Errorf("%q gives %+v and %v", s, p.Erase, err)
		}
	})
}
