package answers

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestDisksHaveTheNamesThatUdevMakes(t *testing.T) {
	t.Parallel()
	const ata, scsi, usb = "pci-0000:00:1f.2-ata-2", "pci-0000:00:04.0-scsi-0:0:1:0", "pci-0000:00:14.0-usb-0:2:1.0-scsi-0:0:0:0"
	byPath := func(link, value string) DiskName { return DiskName{"/dev/disk/by-path/" + link, "ID_PATH", value} }
	for name, c := range map[string]struct {
		disk, other wire.Disk
		want        DiskName
	}{
		"SATA": {disk: wire.Disk{Name: "sda", Transport: "sata", WWN: "naa.5000C500A1", Path: ata},
			want: DiskName{"/dev/disk/by-id/wwn-0x5000c500a1", "ID_WWN_WITH_EXTENSION", "0x5000c500a1"}},
		"SATA without a WWN": {disk: wire.Disk{Name: "sda", Transport: "sata", Serial: "A", Path: ata}, want: byPath(ata, ata+".0")},
		"the first of two IDE disks": {disk: wire.Disk{Name: "sda", Transport: "sata", Serial: "A", Path: ata},
			other: wire.Disk{Serial: "B", Path: ata + ".1"}, want: byPath(ata+".0", ata+".0")},
		"the second": {disk: wire.Disk{Name: "sdb", Transport: "sata", Serial: "B", Path: ata + ".1"}, want: byPath(ata+".1", ata+".1")},
		"virtio-blk": {disk: wire.Disk{Name: "vda", Transport: "virtio", Serial: "A", Path: "pci-0000:00:07.0"},
			want: DiskName{"/dev/disk/by-id/virtio-A", "ID_SERIAL", "A"}},
		"a serial number that another disk has too": {disk: wire.Disk{Name: "vda", Transport: "virtio", Serial: "A", Path: "pci-0000:00:07.0"},
			other: wire.Disk{Name: "vdb", Transport: "virtio", Serial: "A", SizeBytes: 1}, want: byPath("pci-0000:00:07.0", "pci-0000:00:07.0")},
		"virtio-scsi": {disk: wire.Disk{Name: "sda", Transport: "virtio", Serial: "A", Path: scsi}, want: byPath(scsi, scsi)},
		"NVMe": {disk: wire.Disk{Name: "nvme0n1", Transport: "nvme", WWN: "eui.0025"},
			want: DiskName{"/dev/disk/by-id/nvme-eui.0025", "ID_WWN", "eui.0025"}},
		"USB":                  {disk: wire.Disk{Name: "sda", Transport: "usb", WWN: "naa.5000000000000001", Path: usb}, want: byPath(usb, usb)},
		"Xen":                  {disk: wire.Disk{Name: "xvda", Transport: "xen", Path: "xen-vbd-51712"}},
		"no place":             {disk: wire.Disk{Name: "sda", Serial: "A"}},
		"two disks in a place": {disk: wire.Disk{Name: "sda", Serial: "A", Path: scsi}, other: wire.Disk{Serial: "B", Path: scsi}},
	} {
		got, err := NameOfDisk(c.disk, []wire.Disk{c.other, c.disk})
		if got != c.want || (err != nil) != (c.want == DiskName{}) {
			t.Errorf("%s: got %+v and error %v, want %+v", name, got, err, c.want)
		}
	}
}
