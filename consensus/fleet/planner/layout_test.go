package planner

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

func facts() *wire.ImageFacts {
	return &wire.ImageFacts{Table: "gpt", BIOS: true, UEFI: true, Root: 1, Kernel: "6.1.0-59-cloud-amd64", Lacks: []string{"megaraid_sas", "igb"},
		Partitions: []wire.Partition{{Number: 15, StartBytes: 1 << 20, SizeBytes: 1 << 27, Type: "EFI system"}, {Number: 1, StartBytes: 1 << 28, SizeBytes: 2 * gb, Filesystem: "ext4", FSLabel: "cloudimg-rootfs"}}}
}

func TestThePlanSaysWhatGrows(t *testing.T) {
	t.Parallel()
	img := debian()
	img.Facts = facts()
	inv := inventory(disk("A", 50))
	p, err := planOf(t, inv, "", img)
	if err != nil {
		t.Fatal(err)
	}
	want := wire.Growth{Partition: 1, FromBytes: 2 * gb, ToBytes: 50*gb/(1<<20)*(1<<20) - 7<<20 - 1<<28}
	if !p.Layout.GrowRoot || p.Layout.Grow == nil || *p.Layout.Grow != want {
		t.Errorf("%+v grows, want %+v", p.Layout.Grow, want)
	}
	says(t, "notes", p.Notes, "partition 1 (ext4 cloudimg-rootfs) will be expanded from 2 GB to 49.7 GB")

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
	img := debian()
	img.Facts = facts()
	onRAID := disk("A", 50, func(d *wire.Disk) { d.Path = "pci-0000:02:00.0-scsi-0:2:0:0" })
	for name, c := range map[string]struct {
		change func(*wire.Inventory, *wire.ImageFacts)
		says   []string
	}{
		"all is well":     {func(*wire.Inventory, *wire.ImageFacts) {}, nil},
		"UEFI, no ESP":    {func(_ *wire.Inventory, f *wire.ImageFacts) { f.UEFI = false }, []string{"is in UEFI mode"}},
		"BIOS, UEFI only": {func(i *wire.Inventory, f *wire.ImageFacts) { i.Firmware.Mode, f.BIOS = "bios", false }, []string{"is in BIOS mode"}},
		"the controller's driver": {func(i *wire.Inventory, _ *wire.ImageFacts) {
			i.PCI = []wire.PCIDevice{{Address: "0000:02:00.0", Driver: "megaraid_sas"}}
		}, []string{"megaraid_sas", "would not find its root", "generic"}},
		"the card's driver": {func(i *wire.Inventory, _ *wire.ImageFacts) { i.NICs[0].Driver = "igb" }, []string{"eth0 (igb)", "no network"}},
		"the same image on another disk": {func(i *wire.Inventory, _ *wire.ImageFacts) {
			i.Disks = append(i.Disks, disk("B", 90, func(d *wire.Disk) { d.Contents.Marker = &wire.Marker{Image: img.Digest} }))
		}, []string{"contains an earlier install of the same image"}},
		"its root's label on another disk": {func(i *wire.Inventory, _ *wire.ImageFacts) {
			i.Disks = append(i.Disks, disk("B", 90, func(d *wire.Disk) {
				d.Contents.Partitions = []wire.Partition{{Number: 1, Filesystem: "ext4", FSLabel: "cloudimg-rootfs"}}
			}))
		}, []string{"labeled cloudimg-rootfs"}},
	} {
		t.Run(name, func(t *testing.T) {
			inv := inventory(onRAID)
			inv.Firmware.Mode = "uefi"
			inv.NICs[0].Link = true
			with := debian()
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

func TestARootOnLVMGrowsOrThePlanSaysThatItDoesNot(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*wire.ImageFacts)
		grows  bool
		says   string
	}{
		"cloud-init":    {func(*wire.ImageFacts) {}, true, "root filesystem are also expanded"},
		"not known":     {func(f *wire.ImageFacts) { f.Config = "" }, true, "only if the image has cloud-init"},
		"no cloud-init": {func(f *wire.ImageFacts) { f.Config = wire.ConfigNone }, false, "volumes will not be expanded"},
		"no seed":       {func(f *wire.ImageFacts) { f.NoSeed = "the table is full" }, false, "volumes will not be expanded"},
		"no LVM":        {func(f *wire.ImageFacts) { f.RootOnLVM = false }, false, ""},
	} {
		img := imageWithFacts()
		img.Facts.Version, img.Facts.Config, img.Facts.RootOnLVM = 1, wire.ConfigCloudInit, true
		c.change(img.Facts)
		p := mustPlan(t, twoDisks(), settings.Settings{}, img)
		if p.Layout.GrowVolumes != c.grows || !strings.Contains(said(p), c.says) {
			t.Errorf("%s: the plan has %+v and says\n%s", name, p.Layout, said(p))
		}
	}
}
