package fleet

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
)

func current() *State { return &State{level: Level} }

func imageOf(system wire.Configurer) *Image {
	img := debian().Image
	img.Facts = &wire.ImageFacts{Table: "gpt", BIOS: true, UEFI: true, Version: wire.FactsVersion, Config: system, Partitions: []wire.Partition{
		{Number: 3, Label: "boot", Filesystem: "ext4"}, {Number: 6, FSLabel: "OEM", Filesystem: "btrfs"}}}
	return &img
}

func rackedMachine(agentVersion int, disks ...wire.Disk) *Machine {
	inv := inventory(uuid1, "SER1", []string{mac1}, append(disks, sda())...)
	inv.Version = agentVersion
	return &Machine{ID: "m1", Name: "web1", Inventory: &inv, InventoryHash: inv.Hash(), SessionHash: "s", AgentMAC: mac1,
		Record: Record{Labels: map[string]string{"rack": "A 1", "unit": "7", "odd": "a\u2028b"}}}
}

func facts() *wire.ImageFacts {
	return &wire.ImageFacts{Table: "gpt", BIOS: true, UEFI: true, Root: 1, Kernel: "6.1.0-59-cloud-amd64", Lacks: []string{"megaraid_sas", "igb"},
		Partitions: []wire.Partition{{Number: 15, StartBytes: 1 << 20, SizeBytes: 1 << 27, Type: "EFI system"}, {Number: 1, StartBytes: 1 << 28, SizeBytes: 2 * gb, Filesystem: "ext4", FSLabel: "cloudimg-rootfs"}}}
}

// An agent waiting since before the upgrade compares the plan with what it knows.
func TestAnAgentOfBeforeGetsAPlanThatItKnows(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	img := debian()
	img.Image.Facts = facts()
	r.must(RaiseLevel{Level: LevelRacks}, img, create("t1"), firstAgentReport("boot-1"))
	if p := finding.WordedPlan(r.task("t1").Plan); p == nil || p.Layout.Grow != nil || len(p.Notes) > 0 {
		t.Fatalf("an old agent gets %+v", p)
	}
	img.Image.Facts.Root = 0 // as in Talos, whose last partition has to stay as it is
	r.must(img, firstAgentReport("boot-1"))
	if p := finding.WordedPlan(r.task("t1").Plan); p == nil || p.Layout.GrowRoot {
		t.Fatalf("an old agent grows what is not a root: %+v", p)
	}
	img.Image.Facts.Root = 1
	r.must(img, report("boot-2"))
	if p := finding.WordedPlan(r.task("t1").Plan); p == nil || p.Layout.Grow == nil {
		t.Fatalf("an agent of today gets %+v", p)
	}
}

// planAtLevelRacks plans for a machine whose only disk is behind Intel VMD.
func planAtLevelRacks(t *testing.T, wanted string, lacks []string, pci ...wire.PCIDevice) (wire.Plan, error) {
	t.Helper()
	r := newRig(t)
	r.must(RaiseLevel{Level: LevelRacks})
	inv := inventory(uuid1, "S", []string{mac1}, disk("A", 50, func(d *wire.Disk) { d.Path = "pci-0000:00:0e.0-pci-10000:e1:00.0-nvme-1" }))
	inv.PCI = pci
	img := debian().Image
	img.Facts = facts()
	img.Facts.Lacks = lacks
	return r.s.MakePlan(&Machine{ID: "m1", Name: "web-1", Inventory: &inv}, Spec{Settings: Settings{Disk: wanted}}, &img)
}

func TestAnOlderLevelSaysNothingOfControllers(t *testing.T) {
	t.Parallel()
	pci := []wire.PCIDevice{
		{Address: "0000:00:03.0", Vendor: "1000", Device: "0012", Class: "010000"},
		{Address: "0000:00:04.0", Vendor: "8086", Device: "57b0", Class: "020000"},
		{Address: "0000:00:04.1", Vendor: "8086", Device: "57b0", Class: "020000"},
		{Address: "0000:00:05.0", Vendor: "8086", Device: "2922", Class: "010601", Driver: "ahci"},
		{Address: "0000:00:06.0", Vendor: "1a03", Device: "2000", Class: "030000"},
	}
	before, err := planAtLevelRacks(t, "A", nil, pci...)
	if err != nil || len(before.Warnings) != 0 {
		t.Fatalf("below the level: %v, %q", err, before.Warnings)
	}
	_, err = planAtLevelRacks(t, "HIDDEN", nil, pci...)
	if err == nil || strings.Contains(err.Error(), "1000:0012") || strings.Contains(err.Error(), "57b0") {
		t.Errorf("a disk that is not there: %v", err)
	}
	p, err := planAtLevelRacks(t, "A", []string{"vmd"},
		wire.PCIDevice{Address: "0000:00:0e.0", Class: "010400", Driver: "vmd"},
		wire.PCIDevice{Address: "10000:e1:00.0", Class: "010802", Driver: "nvme"})
	if err != nil || strings.Contains(strings.Join(p.Warnings, "\n"), "behind Intel VMD") {
		t.Errorf("an image without vmd: %v, %q", err, p.Warnings)
	}
}

func TestAnOlderLevelGivesNoHintAboutSectors(t *testing.T) {
	t.Parallel()
	r, d := newRig(t), sda()
	d.LogicalSector = 4096
	r.must(RaiseLevel{Level: LevelRacks}, imageWithFacts(), create("t0"), report("boot-0", d))
	problem := r.task("t0").Problem
	if !strings.Contains(problem, "sectors of 4096") || strings.Contains(problem, "--sector 4096") {
		t.Errorf("the problem is %q, want the sector size without a hint", problem)
	}
}

func TestFactsAboutMirrorsWaitForTheirLevel(t *testing.T) {
	facts := &wire.ImageFacts{Mounts: []wire.ImageMount{{Partition: 1, Path: "/"}}, Var: 2, MirrorReady: true, NoMirror: "x", Tools: []wire.Tool{wire.ToolLVM}}
	older := &State{level: LevelConsent - 1}
	if got := plain.JSON(older.factsAtLevel(facts)); got != plain.JSON(wire.ImageFacts{}) {
		t.Errorf("an older cluster stores %s", got)
	}
}
