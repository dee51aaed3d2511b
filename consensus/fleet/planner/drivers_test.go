package planner

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// planWithControllers plans for a machine whose only disk is behind Intel VMD.
func planWithControllers(wanted string, lacks []string, pci ...wire.PCIDevice) (wire.Plan, error) {
	inv := inventory(disk("A", 50, func(d *wire.Disk) { d.Path = "pci-0000:00:0e.0-pci-10000:e1:00.0-nvme-1" }))
	inv.PCI = pci
	img := debian()
	img.Facts = facts()
	img.Facts.Lacks = lacks
	return planFor(idleMachine(inv), settings.Settings{Disk: wanted}, img)
}

func TestThePlanNamesControllersWithoutADriver(t *testing.T) {
	t.Parallel()
	pci := []wire.PCIDevice{
		{Address: "0000:00:03.0", Vendor: "1000", Device: "0012", Class: "010000"},
		{Address: "0000:00:04.0", Vendor: "8086", Device: "57b0", Class: "020000"},
		{Address: "0000:00:04.1", Vendor: "8086", Device: "57b0", Class: "020000"},
		{Address: "0000:00:05.0", Vendor: "8086", Device: "2922", Class: "010601", Driver: "ahci"},
		{Address: "0000:00:06.0", Vendor: "1a03", Device: "2000", Class: "030000"},
	}
	p, err := planWithControllers("A", nil, pci...)
	if err != nil || len(p.Warnings) != 2 {
		t.Fatalf("%v, %q", err, p.Warnings)
	}
	says(t, "warnings", p.Warnings, "no driver for storage controller 1000:0012 at 0000:00:03.0, so any attached disks",
		"for network controller 8086:57b0 at 0000:00:04.0, network controller 8086:57b0 at 0000:00:04.1, so those network ports")

	_, err = planWithControllers("HIDDEN", nil, pci...)
	if err == nil || !strings.Contains(err.Error(), "1000:0012") || strings.Contains(err.Error(), "57b0") {
		t.Errorf("a disk that is not there: %v", err)
	}
}

func TestThePlanChecksTheImageForVMD(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		lacks, address string
		warns          bool
	}{
		{"vmd", "0000:00:0e.0", true},
		{"igb", "0000:00:0e.0", false},
		{"vmd", "0000:64:05.5", false},
	} {
		p, err := planWithControllers("A", []string{c.lacks},
			wire.PCIDevice{Address: c.address, Class: "010400", Driver: "vmd"}, wire.PCIDevice{Address: "10000:e1:00.0", Class: "010802", Driver: "nvme"})
		if err != nil || strings.Contains(strings.Join(p.Warnings, "\n"), "behind Intel VMD") != c.warns {
			t.Errorf("%+v: %v, %q", c, err, p.Warnings)
		}
	}
}
