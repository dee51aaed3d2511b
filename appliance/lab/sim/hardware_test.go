package sim

import (
	"testing"

	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/netboot/pxeclient"
)

// Otherwise, the node would refuse to install a distribution's image on it.
func TestAMachinePassesTheBootCheckOfACloudImage(t *testing.T) {
	h := newHardware(1, macA, pxeclient.UEFI, []Disk{defaultDisk})
	inv := h.collect()
	drivers := []wire.Driver{{Name: "sd_mod", BuiltIn: true}, {Name: "virtio_net"}, {Name: "virtio_pci", PCI: []string{"1af4"}}}
	image := &planning.Image{Name: "cloud", SizeBytes: 1 << 20,
		Facts: &wire.ImageFacts{Version: wire.FactsVersion, Table: "gpt", UEFI: true, Drivers: drivers}}
	verdict := planner.Fits(&planning.Machine{Name: "sim", Inventory: &inv, AgentMAC: macA.String()}, image)
	if verdict.Kind == finding.WillNotComeBack {
		t.Errorf("got %q, want no obstacle", finding.Text(*verdict))
	}
}

func TestAMachineListsMoreThanItHas(t *testing.T) {
	h := newHardware(1, macA, pxeclient.UEFI, []Disk{defaultDisk, defaultDisk})
	h.addGPUs(8)
	h.plant([]Plant{{0, "no-gpu"}, {0, "no-dimm"}, {0, "no-disk"}}, 0)
	inv := h.collect()
	listed := [...]int{len(inv.NICs), len(inv.Memory.DIMMs), len(inv.Disks)}
	has := [...]int{len(quirks.NICs(&inv)), len(quirks.Modules(inv.Memory)), len(quirks.GPUs(&inv))}
	if listed != [...]int{3, 8, 2} || has != [...]int{2, 7, 7} {
		t.Errorf("it lists %v cards, DIMMs and disks, and has %v cards, modules and GPUs", listed, has)
	}
	if cd := inv.Disks[1]; !cd.Removable || !cd.Erasing.Remote || cd.Name != "sdc" {
		t.Errorf("the virtual CD is %+v", cd)
	}
}
