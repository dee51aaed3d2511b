package planner

import (
	"errors"
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// missingDiskKinds returns the kinds of the findings that explain a missing disk. Each must have a fix.
func missingDiskKinds(t *testing.T, findings []wire.Finding) (kinds string) {
	t.Helper()
	for _, f := range findings {
		if slices.Contains([]string{"raid_without_disks", "nvme_remapped", "skipped_for_sectors"}, f.Kind) {
			kinds += f.Kind
			if finding.WayOn(f) == "" {
				t.Errorf("%s has no fix", f.Kind)
			}
		}
	}
	return kinds
}

// reviewOf returns the serial number of the OS disk, which is empty for a refusal, and the missingDiskKinds.
func reviewOf(t *testing.T, inv wire.Inventory, set settings.Settings) (serial, kinds string) {
	t.Helper()
	p, err := Make(planning.Input{Machine: waitingMachine(inv), Settings: set, Image: readyImage()})
	if refused, ok := errors.AsType[*refusal.Error](err); ok {
		return "", missingDiskKinds(t, refused.Finding.Hints)
	}
	if err != nil {
		t.Fatal(err)
	}
	return p.Erase.Serial, missingDiskKinds(t, p.Findings)
}

func shownFor(t *testing.T, inv wire.Inventory) (kinds string) {
	t.Helper()
	for _, f := range DiskWarnings(idleMachine(inv)) {
		kinds += missingDiskKinds(t, []wire.Finding{*f})
	}
	return kinds
}

func TestControllersThatHideTheirDisksAreNamed(t *testing.T) {
	t.Parallel()
	name := wire.PCIDevice{Address: "0000:18:00.0", Vendor: "1000", Device: "10e2", Class: "010400"}.Name()
	perc := wire.HiddenStorage{Kind: wire.HiddenRAID, Name: name, Driver: "megaraid_sas"}
	boss := wire.HiddenStorage{Kind: wire.HiddenRAID, Name: name, Driver: "nvme"}
	remapped := wire.HiddenStorage{Kind: wire.HiddenRemappedNVMe, Name: name}
	one := func(transport, path, raid string) []wire.Disk {
		return []wire.Disk{disk("A", 480, func(d *wire.Disk) {
			d.Transport, d.Path, d.Erasing = transport, path, &wire.EraseOffer{RAID: raid}
		})}
	}
	for _, c := range []struct {
		name   string
		hidden wire.HiddenStorage
		disks  []wire.Disk
		want   string
	}{
		{"no disk at all", perc, nil, "raid_without_disks"},
		{"a virtual disk", perc, one("scsi", "pci-0000:18:00.0-scsi-0:2:0:0", "megaraid_sas"), ""},
		{"a non-RAID disk", perc, one("scsi", "pci-0000:18:00.0-scsi-0:0:1:0", ""), ""},
		{"a non-RAID disk without a path", perc, one("sas", "", ""), ""},
		{"another controller's virtual disk", perc, one("scsi", "pci-0000:19:00.0-scsi-0:2:0:0", "megaraid_sas"), "raid_without_disks"},
		{"an empty BOSS and a data disk", boss, one("nvme", "", ""), "raid_without_disks"},
		{"a BOSS volume without a path", boss, one("nvme", "", "nvme"), ""},
		{"a BOSS behind VMD", boss, one("nvme", "pci-0000:00:0e.0-pci-0000:18:00.0-nvme-1", "nvme"), ""},
		{"RAID On", remapped, nil, "nvme_remapped"},
		{"RAID On and a SATA disk", remapped, one("sata", "pci-0000:18:00.0-ata-1", ""), "nvme_remapped"},
		{"other hidden storage", wire.HiddenStorage{Kind: wire.HiddenPersistentMemory}, nil, ""},
	} {
		inv := currentInventory(c.disks...)
		inv.Hidden = []wire.HiddenStorage{c.hidden}
		for _, set := range []settings.Settings{{}, {Disk: "ABSENT"}, {Mirror: true}, {Mirror: true, Disk: "ABSENT"}} {
			if _, got := reviewOf(t, inv, set); got != c.want {
				t.Errorf("%s, disk %q, mirror %v: the review has %q, want %q", c.name, set.Disk, set.Mirror, got, c.want)
			}
		}
		if got := shownFor(t, inv); got != c.want {
			t.Errorf("%s: the machine shows %q, want %q", c.name, got, c.want)
		}
	}
}

func TestADiskThatIsSkippedForItsSectorSizeIsNamed(t *testing.T) {
	t.Parallel()
	const skipped = "skipped_for_sectors"
	native4K := func(d *wire.Disk) { d.LogicalSector = 4096 }
	usb := func(d *wire.Disk) { d.Transport = "usb" }
	small4K := []wire.Disk{disk("K", 480, native4K), disk("A", 3840), disk("B", 3840)}
	large4K := []wire.Disk{disk("K", 3840, native4K), disk("A", 480)}
	for _, c := range []struct {
		name          string
		disks         []wire.Disk
		set           settings.Settings
		review, shown string
	}{
		{"a smaller disk", small4K, settings.Settings{}, skipped, skipped},
		{"a mirror", small4K, settings.Settings{Mirror: true}, skipped, skipped},
		{"a named disk", small4K, settings.Settings{Disk: "A"}, "", skipped},
		{"outside the rule", small4K, settings.Settings{Disk: "size>1TB"}, "", skipped},
		{"a larger disk", large4K, settings.Settings{}, "", ""},
		{"the largest is wanted", large4K, settings.Settings{Disk: "largest"}, skipped, ""},
		{"the same size", []wire.Disk{disk("0", 480, native4K), disk("A", 480)}, settings.Settings{}, "", ""},
		{"a USB disk", []wire.Disk{disk("K", 64, native4K, usb), disk("A", 480)}, settings.Settings{}, "", ""},
	} {
		inv := currentInventory(c.disks...)
		if serial, got := reviewOf(t, inv, c.set); serial != "A" || got != c.review {
			t.Errorf("%s: the review takes disk %q and has %q, want A and %q", c.name, serial, got, c.review)
		}
		if got := shownFor(t, inv); got != c.shown {
			t.Errorf("%s: the machine shows %q, want %q", c.name, got, c.shown)
		}
	}
	if got := shownFor(t, currentInventory(disk("K", 480, native4K))); got != skipped {
		t.Errorf("the only disk: the machine shows %q, want %q", got, skipped)
	}
}
