package fleet

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
)

func fastImage() PutImage {
	put := readyImage()
	f := put.Image.Facts
	f.UEFI, f.LoaderSigners = true, []string{"Microsoft Corporation UEFI CA 2011"}
	f.Entry = &wire.BootEntry{Kernel: wire.ImageFile{Path: "/boot/vmlinuz", Extents: []wire.FileExtent{{Start: 4096, Bytes: 4096}}},
		Args: "ro", Signers: []string{"Debian Secure Boot CA"}}
	return put
}

// fastReport is the report of an R640.
func fastReport(boot string, disks ...wire.Disk) ReportMachine {
	b := currentReport(boot, disks...)
	b.Inventory.System.Vendor, b.Inventory.System.Product = "Dell", "R640"
	b.Inventory.Firmware = wire.Firmware{Mode: "uefi", Version: "2.1"}
	return b
}

func TestAFastBootNeedsItsLevel(t *testing.T) {
	t.Parallel()
	r, set := newRig(t), Settings{Image: "debian-12", FastBoot: true}
	r.must(RaiseLevel{Level: LevelRacks}, fastImage(), fastReport("boot-1"))
	r.must(createWith("t1", set), PutPreset{Preset: Preset{Name: "fast", Settings: set}})
	if strings.Contains(content(t, r.s), "fast_boot") {
		t.Error("the state has what released nodes would drop")
	}
}

func TestAnApprovalBindsTheRestart(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, fastImage(), fastReport("boot-1"), createWith("t1", Settings{FastBoot: true}))
	shown := finding.WordedPlan(r.task("t1").Plan)
	r.must(r.approve("t1"), PutBMC{MachineID: "m1", Address: new("10.0.9.1")})
	r.must(r.powerStep(PowerDone), fastReport("boot-2"))
	if got := r.task("t1"); got.Status != wire.StatusApproved || got.Plan.RestartIfSilent {
		t.Fatalf("after a BMC was added, the task is %s with %+v", got.Status, got.Plan)
	}
	withBMC, _ := r.s.MakePlan(r.machine("m1"), r.task("t1").Spec, r.s.Image("debian-12"))
	if withBMC.Hash() == shown.Hash() || !strings.Contains(plain.JSON(withBMC.Notes), "5 minutes, it is hard reset once through its BMC") ||
		!strings.Contains(plain.JSON(shown.Notes), "reboot it manually") {
		t.Errorf("without a BMC the notes are %q, and with one %q", shown.Notes, withBMC.Notes)
	}
	r.endFastInstall("t1")
	r.staySilent()
	r.wantFastBoot(FastBootSilent, "")
}

func TestOnlyTheProbedNetworksOfItsOwnNodeReachAMachine(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		network  string
		unprobed []string
		resets   bool
	}{
		"DHCP":                   {resets: true},
		"no probes":              {unprobed: []string{lan}},
		"static":                 {network: "network: {version: 2, ethernets: {a: {addresses: [10.0.0.77/24]}}}", resets: true},
		"another node's network": {network: "ethernets: {a: {addresses: [10.5.0.7/24]}}"},
	} {
		r := switched(t)
		r.must(PutNode{Node{ID: "n1", Networks: []string{lan}, Unprobed: c.unprobed}}, PutNode{Node{ID: "n2", Networks: []string{"10.5.0.0/24"}}})
		r.must(fastImage(), fastReport("boot-2"), createWith("t1", Settings{FastBoot: true, NetworkConfig: c.network}))
		p := finding.WordedPlan(r.task("t1").Plan)
		note, _ := finding.FastBootNote(p)
		if p.FastBoot == nil || p.RestartIfSilent != c.resets || strings.Contains(note, "no node can probe") == c.resets {
			t.Errorf("%s: reset is %v, and the review says %q", name, p.RestartIfSilent, note)
		}
	}
}
