package health

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestPlacesOfDisks(t *testing.T) {
	const host, shelf = "devices/pci0000:00/0000:00:02.0/host0/", "devices/shelf/enclosure/0:0:9:0"
	r := readerOf(t, nil)
	sys := filepath.Join(r.root, "sys")
	writeFiles(t, sys, map[string]string{
		shelf + "/id": "0x5000000000000a3f", shelf + "/Slot 04/slot": "4",
		"class/sas_device/end_device-0:1/bay_identifier": "9", "class/sas_device/end_device-0:1/enclosure_identifier": "0x5000000000000b00",
		"class/sas_device/end_device-0:2/bay_identifier": "0", "class/sas_device/end_device-0:2/enclosure_identifier": "0x5000000000000b00",
		"class/sas_device/end_device-0:3/bay_identifier": "0", "class/sas_device/end_device-0:3/enclosure_identifier": "0x0",
		"class/sas_device/end_device-0:4/bay_identifier": "2",
		"bus/pci/slots/7/address":                        "0000:3b:00",
		"bus/pci/slots/12/address":                       "10000:01:00",
		"bus/pci/slots/0-1/address":                      "0000:5e:00",
		"devices/nvme0/address":                          "0000:3b:00.0",
		"devices/nvme1/address":                          "10000:01:00.0",
		"devices/nvme2/address":                          "0000:5e:00.0",
	})
	for _, link := range [][2]string{
		{host + "end_device-0:1/0:0:1:0/enclosure_device:Slot 04", shelf + "/Slot 04"},
		{"block/sda/device", host + "end_device-0:1/0:0:1:0"},
		{"block/sdb/device", host + "end_device-0:2/0:0:2:0"},
		{"block/sdc/device", host + "end_device-0:3/0:0:3:0"},
		{"block/sdd/device", host + "end_device-0:4/0:0:4:0"},
		{"block/sde/device", "devices/ata1/1:0:0:0"},
		{"block/nvme0n1/device", "devices/nvme0"},
		{"block/nvme1n1/device", "devices/nvme-subsys1"},
		{"devices/nvme-subsys1/nvme1", "devices/nvme1"},
		{"block/nvme2n1/device", "devices/nvme2"},
	} {
		from, to := filepath.Join(sys, link[0]), filepath.Join(sys, link[1])
		for _, err := range []error{os.MkdirAll(filepath.Dir(from), 0o755), os.MkdirAll(to, 0o755), os.Symlink(to, from)} {
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, c := range []struct{ name, transport, want string }{
		{"sda", "sas", "bay 4 of enclosure 0x5000000000000a3f"},
		{"sdb", "sas", "bay 0 of enclosure 0x5000000000000b00"},
		{"sdc", "sas", ""},
		{"sdd", "sas", "bay 2"},
		{"sde", "sata", ""},
		{"nvme0n1", "nvme", "PCIe slot 7"},
		{"nvme1n1", "nvme", "PCIe slot 12"},
		{"nvme2n1", "nvme", ""},
	} {
		// None of them can be opened: a dead disk is the one that has to be found.
		got := read(t.Context(), r, wire.Disk{Name: c.name, Transport: c.transport})[0]
		if got.Place.String() != c.want {
			t.Errorf("%s is in %q, want %q", c.name, got.Place, c.want)
		}
	}
}
