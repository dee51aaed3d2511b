package appliance

import (
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestABIOSCountsDisksByTheirPorts(t *testing.T) {
	t.Parallel()
	const sata, scsi = "pci-0000:00:1f.2-ata-", "pci-0000:00:04.0-scsi-0:0:"
	for name, c := range map[string]struct {
		paths []string // in the order of the kernel's names
		want  []int
	}{
		"in order":           {[]string{sata + "2", sata + "10"}, []int{0, 1}},
		"swapped":            {[]string{sata + "2", sata + "1"}, []int{1, 0}},
		"two controllers":    {[]string{"pci-0000:00:05.0-nvme-1", scsi + "1:0", scsi + "0:0", sata + "1"}, []int{0, 2, 1, 3}},
		"unknown":            {[]string{"", ""}, []int{0, 1}},
		"past the inventory": {[]string{sata + "1"}, []int{0, 1}},
	} {
		m := &fleet.Machine{Inventory: &wire.Inventory{Disks: []wire.Disk{{Path: sata + "0", Removable: true}}}}
		for _, path := range c.paths {
			m.Inventory.Disks = append(m.Inventory.Disks, wire.Disk{Path: path})
		}
		var got []int
		for place := range c.want {
			got = append(got, biosDrive(m, place))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got drives %v, want %v", name, got, c.want)
		}
	}
}
