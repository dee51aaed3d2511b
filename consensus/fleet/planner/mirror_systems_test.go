package planner

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// selfMirror is a machine with three disks, of which Fedora CoreOS is to mirror itself on the first two.
type selfMirror struct {
	machine              *planning.Machine
	first, second, third *wire.Disk
	image                *planning.Image
	spec                 settings.Settings
}

func newSelfMirror() *selfMirror {
	const mib = 1 << 20
	disk := func(n int) wire.Disk {
		return wire.Disk{Name: "sd" + string(rune('w'+n)), Serial: fmt.Sprint("S", n), WWN: fmt.Sprint("naa.500", n), Path: fmt.Sprint("pci-0000:00:1f.2-ata-", n),
			SizeBytes: uint64(20_000+n) * mib, LogicalSector: 512, Transport: "sata"}
	}
	c := &selfMirror{machine: rackedMachine(wire.InventoryVersion), image: imageOf(wire.ConfigCoreOS)}
	disks := []wire.Disk{disk(1), disk(2), disk(3)}
	c.machine.Inventory.Disks, c.first, c.second, c.third = disks, &disks[0], &disks[1], &disks[2]
	c.image.Facts.Partitions = []wire.Partition{
		{Number: 1, Label: "BIOS-BOOT", StartBytes: mib, SizeBytes: mib},
		{Number: 2, Label: "EFI-SYSTEM", StartBytes: 2 * mib, SizeBytes: 127 * mib},
		{Number: 3, Label: "boot", Filesystem: "ext4", StartBytes: 129 * mib, SizeBytes: 384 * mib},
		{Number: 4, Label: "root", Filesystem: "xfs", StartBytes: 513 * mib, SizeBytes: 2000 * mib},
	}
	return c
}

// outcome is the mirror in a line, or the refusal.
func (c *selfMirror) outcome() string {
	c.spec.Mirror, c.spec.Disk = true, "S1,S2"
	p, err := planFor(c.machine, c.spec, c.image)
	if err != nil {
		return "refused: " + err.Error()
	}
	mirror := p.Storage.Mirror
	return fmt.Sprintf("%v BIOS %v, boot %d, root %d", mirror.Devices, mirror.BIOSBoot, mirror.Arrays[0].SizeBytes>>20, mirror.Arrays[1].SizeBytes>>20)
}

func TestSystemsThatMirrorThemselves(t *testing.T) {
	for says, change := range map[string]func(*selfMirror){
		"[/dev/disk/by-id/wwn-0x5001 /dev/disk/by-id/wwn-0x5002] BIOS true, boot 384, root 19481": func(*selfMirror) {},

		"BIOS false":                          func(c *selfMirror) { c.image.Facts.Partitions[0].Label = "reserved" },
		"boot 1024, root 18841":               func(c *selfMirror) { c.image.Facts.Partitions[2].SizeBytes = 1 << 30 },
		"root 9480":                           func(c *selfMirror) { c.second.SizeBytes = 10_000 << 20 },
		"by-path/pci-0000:00:1f.2-ata-2]":     func(c *selfMirror) { c.second.WWN = "" },
		"by-id/virtio-S2]":                    func(c *selfMirror) { c.second.WWN, c.second.Transport, c.second.Name = "", "virtio", "vdb" },
		"[/dev/disk/by-path/":                 func(c *selfMirror) { c.first.WWN, c.first.Transport = "", "virtio" },
		"disk S2 on machine web1 has no WWN":  func(c *selfMirror) { c.second.WWN, c.second.Path = "", c.third.Path },
		"disk S1 on machine web1 has no WWN":  func(c *selfMirror) { c.first.WWN, c.first.Path = "", "" },
		"too small":                           func(c *selfMirror) { c.second.SizeBytes = 8 << 30 },
		"requires 4 GiB":                      func(c *selfMirror) { c.machine.Inventory.Memory.TotalBytes = 2 << 30 },
		"standard Fedora CoreOS partition":    func(c *selfMirror) { c.image.Facts.Partitions[0].StartBytes *= 2 },
		"labeled root-2":                      func(c *selfMirror) { c.third.Contents.Partitions = []wire.Partition{{Label: "root-2"}} },
		"labeled boot,":                       func(c *selfMirror) { c.third.Contents.Partitions = []wire.Partition{{FSLabel: "boot"}} },
		"root 19481":                          func(c *selfMirror) { c.second.Contents.Partitions = []wire.Partition{{Label: "root-2"}} },
		"is Flatcar":                          func(c *selfMirror) { c.image = imageOf(wire.ConfigFlatcar) },
		"cannot mirror its boot disk":         func(c *selfMirror) { c.image.Facts.Config = wire.ConfigTalos },
		"use a boot profile to install Talos": func(c *selfMirror) { c.image.Facts.Config = wire.ConfigTalosMetal },
	} {
		c := newSelfMirror()
		change(c)
		if got := c.outcome(); !strings.Contains(got, says) {
			t.Errorf("%s\nlacks %s", got, says)
		}
	}
}

func TestAnIgnitionFileMustLeaveTheMirrorAlone(t *testing.T) {
	for storage, refused := range map[string]bool{
		`"disks": [{"device": "/dev/disk/by-id/wwn-0x5003", "partitions": [{"label": "data"}]}]`:   false,
		`"filesystems": [{"device": "/dev/disk/by-partlabel/data"}, {"device": "/dev/md/data"}]`:   false,
		`"filesystems": [{"device": "/dev/disk/by-label/boot", "path": "/boot"}]`:                  false,
		`"luks": [{"device": "/dev/disk/by-id/ata-MODEL_S3-part1"}]`:                               false,
		`"disks": [{"device": "/dev/disk/by-id/wwn-0x5003", "partitions": [{"label": "root-1"}]}]`: true,
		`"disks": [{"device": "/dev/disk/by-id/coreos-boot-disk"}]`:                                true,
		`"disks": [{"device": "/dev/disk/by-path/pci-0000:00:1f.2-ata-2"}]`:                        true,
		`"filesystems": [{"device": "/dev/sdz"}]`:                                                  true,
		`"filesystems": [{"device": "/dev/mapper/x", "label": "root"}]`:                            true,
		`"raid": [{"name": "md-root"}]`:                                                            true,
		`"raid": [{"name": "data", "devices": ["/dev/disk/by-id/wwn-0x5001-part4"]}]`:              true,
		`"luks": [{"device": "/dev/disk/by-partlabel/root"}]`:                                      true,
	} {
		c := newSelfMirror()
		c.spec.UserData = `{"ignition": {"version": "3.4.0"}, "storage": {` + storage + `}}`
		if got := c.outcome(); strings.HasPrefix(got, "refused: the Ignition file") != refused {
			t.Errorf("%s: %s", storage, got)
		}
	}
}
