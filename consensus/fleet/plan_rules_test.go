package fleet

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
)

func planOf(t *testing.T, inv wire.Inventory, disk string, img Image) (wire.Plan, error) {
	t.Helper()
	return current().MakePlan(&Machine{ID: "m1", Name: "web1", Inventory: &inv, InventoryHash: inv.Hash()}, Spec{Settings: Settings{Disk: disk}}, &img)
}

// says wants a sentence that has all of the words; without any, no sentence at all.
func says(t *testing.T, what string, sentences []string, words ...string) {
	t.Helper()
	if len(words) == 0 && len(sentences) > 0 {
		t.Errorf("%s: %q, want none", what, sentences)
	}
	for _, w := range words {
		if !slices.ContainsFunc(sentences, func(s string) bool { return strings.Contains(s, w) }) {
			t.Errorf("%s: %q, want one that says %q", what, sentences, w)
		}
	}
}

func TestADiskWithoutSerialIsKnownByItsPath(t *testing.T) {
	t.Parallel()
	vda, vdb := pathOnly("vda", "pci-0000:00:04.0", 50), pathOnly("vdb", "pci-0000:00:05.0", 50)
	p, err := planOf(t, inventory(uuid1, "SER1", []string{mac1}, vda), "", debian().Image)
	if err != nil || p.Erase.Path != "pci-0000:00:04.0" {
		t.Fatalf("the only disk: %v, %+v", err, p.Erase)
	}
	says(t, "notes", p.Notes, "pci-0000:00:04.0")
	says(t, "warnings", p.Warnings)
	if p, err = planOf(t, inventory(uuid1, "SER1", []string{mac1}, vda, vdb), "/dev/disk/by-path/pci-0000:00:05.0", debian().Image); err != nil || p.Erase.Name != "vdb" {
		t.Fatalf("the second of two: %v, %+v", err, p.Erase)
	}
	says(t, "warnings", p.Warnings, "neither a serial number nor a WWN")
	if len(p.Untouched) != 1 || p.Untouched[0].Path != vda.Path {
		t.Errorf("untouched: %+v", p.Untouched)
	}
	if got := Confirm(&wire.Plan{Erase: wire.PlanDisk{DiskID: vda.ID(), Contents: wire.Contents{Table: "gpt"}}}); got != vda.Path {
		t.Errorf("to confirm it people type %q", got)
	}
}

// Two disks without unique serial numbers: the blank one must not hide the other.
func TestTwoDisksWithTheSameNumbersAreNotTwoPaths(t *testing.T) {
	t.Parallel()
	blank := disk("0123456789", 50, func(d *wire.Disk) { d.Name, d.WWN = "sda", "naa.5000000000000001" })
	full := blank
	full.Name, full.Contents = "sdb", wire.Contents{Table: "gpt", Partitions: []wire.Partition{{Number: 1, Filesystem: "ext4"}}}
	for _, named := range []string{"", "smallest", blank.Serial} {
		if p, err := planOf(t, inventory(uuid1, "S", []string{mac1}, blank, full), named, debian().Image); err == nil {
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
		p, err := planOf(t, inventory(uuid1, "SER1", []string{mac1}, a, b, disk("OTHER", 90)), named, debian().Image)
		if err != nil || p.Erase.Serial != "S1" || len(p.Untouched) != 1 {
			t.Fatalf("named %q: %v, erase %+v, %d untouched", named, err, p.Erase, len(p.Untouched))
		}
		says(t, "notes", p.Notes, "sda and sdb are paths to one disk")
	}
	passive := a
	passive.Contents.Unreadable = "input/output error"
	if p, err := planOf(t, inventory(uuid1, "SER1", []string{mac1}, passive, b), "", debian().Image); err != nil || p.Erase.Name != "sdb" || p.Erase.Contents.Unreadable != "" {
		t.Errorf("with a passive path: %v, %+v", err, p.Erase)
	}
	b.Serial = "S2" // some makers give one WWN to many disks
	if p, err := planOf(t, inventory(uuid1, "SER1", []string{mac1}, a, b), "S2", debian().Image); err != nil || p.Erase.Name != "sdb" || len(p.Untouched) != 1 {
		t.Errorf("two disks of one WWN: %v, %+v", err, p.Erase)
	}
}

func TestWhatEndsOnOneDiskIsOrdinaryData(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"lvm2", "md", "zfs"} {
		local := disk("A", 50, func(d *wire.Disk) {
			d.Contents = wire.Contents{Partitions: []wire.Partition{{Number: 1, Filesystem: kind}}, Local: []string{kind}}
		})
		if p, err := planOf(t, inventory(uuid1, "S", []string{mac1}, local), "", debian().Image); err != nil || len(p.Warnings) > 0 {
			t.Errorf("%s on one disk: %v, warnings %q", kind, err, p.Warnings)
		}
	}
	for _, kind := range []string{"vsan", "storage-spaces", "ldm", "isw-raid", "ddf-raid"} {
		member := disk("A", 50, func(d *wire.Disk) { d.Contents.Signatures = []string{kind} })
		if _, err := planOf(t, inventory(uuid1, "S", []string{mac1}, member), "", debian().Image); err == nil || !strings.Contains(err.Error(), kind) {
			t.Errorf("%s was chosen without being named (%v)", kind, err)
		}
		if p, err := planOf(t, inventory(uuid1, "S", []string{mac1}, member), "A", debian().Image); err != nil {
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
		p, err := planOf(t, inventory(uuid1, "S", []string{mac1}, disks...), rule, debian().Image)
		if err != nil || p.Erase.Serial != want {
			t.Errorf("%q: %v, erases %s, want %s", rule, err, p.Erase, want)
		}
	}
	for rule, says := range map[string]string{
		"nvme >4TB": "no disk of this machine matches", "/dev/sda": "may be a different disk", "ssd <1XB": "is not a size", "colour=red": "not one of", "2TB-1TB": "larger size",
		"smalest": `serial, WWN or path "smalest"`, "ssd =1TB": "is not a comparison", `model="x`: "quotation mark", "not largest": "cannot be negated",
	} {
		if _, err := planOf(t, inventory(uuid1, "S", []string{mac1}, disks...), rule, debian().Image); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: %v, want an error that says %q", rule, err, says)
		}
	}
	spaced := disk("WD WCC 12", 50)
	if p, err := planOf(t, inventory(uuid1, "S", []string{mac1}, append(disks, spaced)...), "wd wcc 12", debian().Image); err != nil || p.Erase.Serial != spaced.Serial {
		t.Errorf("a serial number with spaces: %v, %s", err, p.Erase)
	}
}

func facts() *wire.ImageFacts {
	return &wire.ImageFacts{Table: "gpt", BIOS: true, UEFI: true, Root: 1, Kernel: "6.1.0-59-cloud-amd64", Lacks: []string{"megaraid_sas", "igb"},
		Partitions: []wire.Partition{{Number: 15, StartBytes: 1 << 20, SizeBytes: 1 << 27, Type: "EFI system"}, {Number: 1, StartBytes: 1 << 28, SizeBytes: 2 * gb, Filesystem: "ext4", FSLabel: "cloudimg-rootfs"}}}
}

func TestThePlanSaysWhatGrows(t *testing.T) {
	t.Parallel()
	img := debian().Image
	img.Facts = facts()
	inv := inventory(uuid1, "S", []string{mac1}, disk("A", 50))
	p, err := planOf(t, inv, "", img)
	if err != nil {
		t.Fatal(err)
	}
	want := wire.Growth{Partition: 1, FromBytes: 2 * gb, ToBytes: 50*gb/(1<<20)*(1<<20) - 7<<20 - 1<<28}
	if !p.Layout.GrowRoot || p.Layout.Grow == nil || *p.Layout.Grow != want {
		t.Errorf("%+v grows, want %+v", p.Layout.Grow, want)
	}
	says(t, "notes", p.Notes, "partition 1 (ext4 cloudimg-rootfs) grows from 2 GB to 49.7 GB")

	img.Facts.Root, img.Facts.Fixed = 0, "the last one (META) holds no root file system"
	img.Facts.NoSeed = "all four entries are taken"
	if p, err = planOf(t, inv, "", img); err != nil || p.Layout.GrowRoot || p.Layout.Grow != nil || !p.Layout.NoSeed {
		t.Errorf("%v, %+v", err, p.Layout)
	}
	says(t, "notes", p.Notes, "META")
	says(t, "warnings", p.Warnings, "no room for first-boot data")
}

func TestThePlanSaysWhyASystemMightNotStart(t *testing.T) {
	t.Parallel()
	img := debian().Image
	img.Facts = facts()
	onRAID := disk("A", 50, func(d *wire.Disk) { d.Path = "pci-0000:02:00.0-scsi-0:2:0:0" })
	for name, c := range map[string]struct {
		change func(*wire.Inventory, *wire.ImageFacts)
		says   []string
	}{
		"all is well":     {func(*wire.Inventory, *wire.ImageFacts) {}, nil},
		"UEFI, no ESP":    {func(_ *wire.Inventory, f *wire.ImageFacts) { f.UEFI = false }, []string{"boots with UEFI"}},
		"BIOS, UEFI only": {func(i *wire.Inventory, f *wire.ImageFacts) { i.Firmware.Mode, f.BIOS = "bios", false }, []string{"boots with BIOS"}},
		"the controller's driver": {func(i *wire.Inventory, _ *wire.ImageFacts) {
			i.PCI = []wire.PCIDevice{{Address: "0000:02:00.0", Driver: "megaraid_sas"}}
		}, []string{"megaraid_sas", "would not find its root", "generic"}},
		"the card's driver": {func(i *wire.Inventory, _ *wire.ImageFacts) { i.NICs[0].Driver = "igb" }, []string{"eth0 (igb)", "no network"}},
		"the same image on another disk": {func(i *wire.Inventory, _ *wire.ImageFacts) {
			i.Disks = append(i.Disks, disk("B", 90, func(d *wire.Disk) { d.Contents.Marker = &wire.Marker{Image: img.Digest} }))
		}, []string{"holds an install of the same image"}},
		"its root's label on another disk": {func(i *wire.Inventory, _ *wire.ImageFacts) {
			i.Disks = append(i.Disks, disk("B", 90, func(d *wire.Disk) {
				d.Contents.Partitions = []wire.Partition{{Number: 1, Filesystem: "ext4", FSLabel: "cloudimg-rootfs"}}
			}))
		}, []string{"labelled cloudimg-rootfs"}},
	} {
		t.Run(name, func(t *testing.T) {
			inv := inventory(uuid1, "S", []string{mac1}, onRAID)
			inv.Firmware.Mode = "uefi"
			inv.NICs[0].Link = true
			with := img
			with.Facts = facts()
			c.change(&inv, with.Facts)
			p, err := planOf(t, inv, "A", with)
			if err != nil {
				t.Fatal(err)
			}
			says(t, "warnings", p.Warnings, c.says...)
		})
	}
}

// An agent waiting since before the upgrade compares the plan with what it knows.
func TestAnAgentOfBeforeGetsAPlanThatItKnows(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	img := debian()
	img.Image.Facts = facts()
	r.must(RaiseLevel{Level: LevelRacks}, img, create("t1"), report("boot-1"))
	if p := finding.WordedPlan(r.task("t1").Plan); p == nil || p.Layout.Grow != nil || len(p.Notes) > 0 {
		t.Fatalf("an old agent gets %+v", p)
	}
	img.Image.Facts.Root = 0 // as in Talos, whose last partition has to stay as it is
	r.must(img, report("boot-1"))
	if p := finding.WordedPlan(r.task("t1").Plan); p == nil || p.Layout.GrowRoot {
		t.Fatalf("an old agent grows what is not a root: %+v", p)
	}
	img.Image.Facts.Root = 1
	now := report("boot-2")
	now.Inventory.Version = wire.InventoryVersion
	r.must(img, now)
	if p := finding.WordedPlan(r.task("t1").Plan); p == nil || p.Layout.Grow == nil {
		t.Fatalf("an agent of today gets %+v", p)
	}
}

func FuzzDiskRule(f *testing.F) {
	for _, s := range []string{"ssd <1TB", `model="a b" not usb`, "largest,hdd", "400GB-1.5TB", "/dev/disk/by-path/pci-0000:00:04.0", "S4EVNX0R", "size>=1e9"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		img := debian().Image
		inv := inventory(uuid1, "S", []string{mac1}, disk("A", 50), pathOnly("vda", "pci-0000:00:04.0", 60))
		p, err := planOf(t, inv, s, img)
		if (err == nil) != p.Erase.Known() || err != nil && ErrorCode(err) == "" {
			t.Errorf("%q gives %+v and %v", s, p.Erase, err)
		}
	})
}
