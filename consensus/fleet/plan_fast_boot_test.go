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

func TestAPlanHasAFastBootOrSaysWhyNot(t *testing.T) {
	t.Parallel()
	type facts = *wire.ImageFacts
	type machine = *wire.Inventory
	for name, c := range map[string]struct {
		secureBoot bool
		change     func(facts, machine)
		whyNot     string
		warns      bool
	}{
		"plain":                      {change: func(f facts, _ machine) { f.Entry.Signers, f.LoaderSigners = nil, nil }},
		"a system that is not known": {change: func(f facts, _ machine) { f.Config = "" }},
		"Debian's kernel":            {secureBoot: true, change: func(facts, machine) {}},
		"the owner's key":            {secureBoot: true, change: func(f facts, m machine) { f.Entry.Signers, m.BootKeys = []string{"Ours"}, []string{"Ours"} }},
		"old facts":                  {change: func(f facts, _ machine) { f.Entry = nil }, whyNot: "has not been looked at"},
		"an unknown loader":          {change: func(f facts, _ machine) { f.Entry, f.NoEntry = nil, "it is LILO" }, whyNot: "it is LILO"},
		"no cloud-init":              {change: func(f facts, _ machine) { f.Config = wire.ConfigNone }, whyNot: "cannot report"},
		"no seed":                    {change: func(f facts, _ machine) { f.NoSeed = "it is full" }, whyNot: "cannot report"},
		"a released agent":           {change: func(_ facts, m machine) { m.Version = 1 }, whyNot: "before the upgrade"},
		"no loader for the firmware": {change: func(f facts, _ machine) { f.UEFI = false }, whyNot: "only once"},
		"an unsigned kernel":         {secureBoot: true, change: func(f facts, _ machine) { f.Entry.Signers = nil }, whyNot: "kernel of image debian-12 is not signed", warns: true},
		"another vendor's kernel":    {secureBoot: true, change: func(f facts, _ machine) { f.Entry.Signers = []string{"Canonical"} }, whyNot: "signed by Canonical"},
		"an unsigned loader":         {secureBoot: true, change: func(f facts, _ machine) { f.LoaderSigners = nil }, whyNot: "loader of image debian-12 is not signed", warns: true},
		"a stranger's loader":        {secureBoot: true, change: func(f facts, _ machine) { f.LoaderSigners = []string{"Eve"} }, whyNot: "signed by Eve", warns: true},
	} {
		r, img, reported := newRig(t), fastImage(), fastReport("boot-1")
		reported.Inventory.Firmware.SecureBoot = c.secureBoot
		c.change(img.Image.Facts, &reported.Inventory)
		r.must(RaiseLevel{Level: Level}, img, reported, createWith("t1", Settings{FastBoot: true}))
		p := finding.WordedPlan(r.task("t1").Plan)
		note := p.Notes[len(p.Notes)-1]
		if (p.FastBoot == nil) != (c.whyNot != "") || !strings.Contains(note, c.whyNot) || (p.FastBoot == nil) != strings.HasPrefix(note, "no fast boot") {
			t.Errorf("%s: the entry is %v, and the note says %q", name, p.FastBoot, note)
		}
		if strings.Contains(strings.Join(p.Warnings, "\n"), "switch Secure Boot off") != c.warns {
			t.Errorf("%s: the warnings are %q", name, p.Warnings)
		}
		plain, _ := r.s.MakePlan(r.machine("m1"), createWith("", Settings{}).Spec, r.s.Image("debian-12"))
		if (plain.Hash() == p.Hash()) != (p.FastBoot == nil) {
			t.Errorf("%s: only a fast boot may change the hash, and it has to", name)
		}
	}
}

func TestAMirrorGetsAFastBootAndAnEraseDoesNot(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, fastImage(), fastReport("boot-1", fourDisks()...), createWith("t1", Settings{FastBoot: true, Mirror: true}))
	if p := finding.WordedPlan(r.task("t1").Plan); p.FastBoot == nil || p.Storage.Mirror == nil {
		t.Errorf("the plan is %+v", p)
	}
	if ErrorCode(Settings{Erase: wire.EraseQuick, FastBoot: true}.Check()) != Invalid {
		t.Error("an erase takes a fast boot")
	}
}

func TestAFastBootNeedsItsLevel(t *testing.T) {
	t.Parallel()
	r, set := newRig(t), Settings{Image: "debian-12", FastBoot: true}
	r.must(RaiseLevel{Level: LevelRacks}, fastImage(), fastReport("boot-1"))
	if r.s.CheckFeatures(createWith("t1", set)) == nil {
		t.Error("nobody is told to upgrade")
	}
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
	if withBMC.Hash() == shown.Hash() || !strings.Contains(plain.JSON(withBMC.Notes), "5 minutes, it is restarted once through its BMC") ||
		!strings.Contains(plain.JSON(shown.Notes), "somebody has to restart it") {
		t.Errorf("without a BMC the notes are %q, and with one %q", shown.Notes, withBMC.Notes)
	}
	r.endFastInstall("t1")
	r.staySilent()
	r.wantFastBoot(FastBootSilent, "")
}

func TestAResetIsPlannedOnlyWhereANodeCanAsk(t *testing.T) {
	t.Parallel()
	const card = "version: 2\nethernets: {a: {match: {macaddress: '" + mac1 + "'}}}\n"
	for name, c := range map[string]struct {
		network  string
		unprobed []string
		resets   bool
	}{
		"DHCP":                     {resets: true},
		"no probes":                {unprobed: []string{lan}},
		"static":                   {network: "network: {version: 2, ethernets: {a: {addresses: [10.0.0.77/24]}}}", resets: true},
		"an address with options":  {network: "ethernets: {a: {addresses: [{10.0.0.77/24: {label: x}}]}}", resets: true},
		"version 1":                {network: "config: [{type: physical, name: a, subnets: [{type: static, address: 10.0.0.77}]}]", resets: true},
		"DHCP on a bridged bond":   {network: card + "bonds: {b: {interfaces: [a]}}\nbridges: {c: {interfaces: [b], dhcp4: yes}}", resets: true},
		"DHCP on a VLAN":           {network: card + "vlans: {v: {id: 5, link: a, dhcp4: true}}"},
		"DHCP on another card":     {network: "ethernets: {a: {match: {macaddress: '02:00:00:00:00:99'}, dhcp4: true}}"},
		"only its DNS is in reach": {network: "ethernets: {a: {addresses: [172.16.0.7/24], nameservers: {addresses: [10.0.0.1]}}}"},
		"another node's network":   {network: "ethernets: {a: {addresses: [10.5.0.7/24]}}"},
		"no network":               {network: "network: {config: disabled}"},
	} {
		r := switched(t)
		r.must(PutNode{Node{ID: "n1", Networks: []string{lan}, Unprobed: c.unprobed}}, PutNode{Node{ID: "n2", Networks: []string{"10.5.0.0/24"}}})
		r.must(fastImage(), fastReport("boot-2"), createWith("t1", Settings{FastBoot: true, NetworkConfig: c.network}))
		p := finding.WordedPlan(r.task("t1").Plan)
		note, _ := finding.FastBootNote(p)
		if p.FastBoot == nil || p.RestartIfSilent != c.resets || strings.Contains(note, "no node can ask") == c.resets {
			t.Errorf("%s: reset is %v, and the review says %q", name, p.RestartIfSilent, note)
		}
	}
}
