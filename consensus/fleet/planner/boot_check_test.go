package planner

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

const microsoft2011 = "Microsoft Corporation UEFI CA 2011"

// pairing is a server with two cards and two disks, each of another kind, and an image that fits it.
type pairing struct {
	planning.Input
	inv        *wire.Inventory
	facts      *wire.ImageFacts
	card, raid *wire.PCIDevice // that it boots with, and that has the first disk
}

func newPairing() *pairing {
	inv := &wire.Inventory{Version: wire.InventoryVersion, Firmware: wire.Firmware{Mode: "uefi"},
		CPU: wire.CPU{Arch: "amd64", Flags: append([]string{"lm", "avx"}, levelFlags[2]...)},
		NICs: []wire.NIC{{Name: "eth0", MAC: mac1, Driver: "bnx2x", Bus: "0000:01:00.0", Link: true},
			{Name: "eth1", MAC: "52:54:00:00:00:99", Driver: "ice", Bus: "0000:03:00.0", Link: true}},
		Disks: []wire.Disk{{Name: "sda", Serial: "ONE", SizeBytes: 100e9, LogicalSector: 512, Path: "pci-0000:02:00.0-scsi-0:0:0:0"},
			{Name: "nvme0n1", Transport: "nvme", Serial: "TWO", SizeBytes: 100e9, LogicalSector: 512, Path: "pci-0000:04:00.0-nvme-1"}},
		PCI: []wire.PCIDevice{{Address: "0000:01:00.0", Vendor: "14e4", Device: "168e", Class: "020000", Driver: "bnx2x"},
			{Address: "0000:02:00.0", Vendor: "1000", Device: "0072", Class: "010700", Driver: "mpt3sas", Subsystem: "1028:1f1c"},
			{Address: "0000:03:00.0", Vendor: "8086", Device: "1593", Class: "020000", Driver: "ice"},
			{Address: "0000:04:00.0", Vendor: "144d", Device: "a80a", Class: "010802", Driver: "nvme"}}}
	facts := &wire.ImageFacts{Version: wire.FactsVersion, Table: "gpt", UEFI: true, Root: 1, Config: wire.ConfigCloudInit, Kernel: "6.1", MirrorReady: true,
		Partitions: []wire.Partition{{Number: 1, StartBytes: 1 << 20, SizeBytes: 1 << 29, Filesystem: "ext4"}}, Mounts: []wire.ImageMount{{Partition: 1, Path: "/"}},
		LoaderSigners: []string{microsoft2011}, Initramfs: &wire.Initramfs{}, Preparation: &wire.Preparation{},
		Drivers: []wire.Driver{{Name: "bnx2x", PCI: []string{"14e4:168e"}}, {Name: "ice", PCI: []string{"8086:1593"}},
			{Name: "mpt3sas", PCI: []string{"1000:0072"}, InInitramfs: true},
			{Name: "nvme", PCI: []string{"????:????:????:????:010802"}, InInitramfs: true}, {Name: "sd_mod", BuiltIn: true}}}
	return &pairing{planning.Input{Machine: &planning.Machine{Name: "web1", AgentMAC: mac1, Inventory: inv}, Settings: settings.Settings{Disk: "ONE"},
		Image: &planning.Image{Name: "os", SizeBytes: 1 << 30, Sector: 512, Arch: "amd64", Facts: facts}}, inv, facts, &inv.PCI[0], &inv.PCI[1]}
}

func (p *pairing) remove(driver string) {
	p.facts.Drivers = slices.DeleteFunc(p.facts.Drivers, func(d wire.Driver) bool { return d.Name == driver })
}

func (p *pairing) useBIOS(disk string) {
	p.inv.Firmware.Mode = "bios"
	p.facts.BIOS = true
	p.Settings.Disk = disk
}

// plan also returns all that the plan says, or the refusal.
func (p *pairing) plan() (wire.Plan, string) {
	plan, err := Make(p.Input)
	if err != nil {
		return plan, err.Error()
	}
	worded := finding.WordedPlan(&plan)
	return plan, strings.Join(append(worded.Warnings, worded.Notes...), "\n")
}

func TestAPlanSaysWhetherItsSystemWillComeBack(t *testing.T) {
	t.Parallel()
	const will, willNot, unknown = finding.WillComeBack, finding.WillNotComeBack, finding.CouldNotTell
	const el9, el10 = "5.14.0-570.el9_6.x86_64", "6.12.0-211.el10_2.x86_64"
	bond := &settings.NetworkForm{Cards: []string{"1", "2"}, Bond: "active-backup"}
	for name, c := range map[string]struct {
		verdict, says string
		change        func(*pairing)
	}{
		"all fits":           {will, "", func(*pairing) {}},
		"BIOS and SAS":       {will, "", func(p *pairing) { p.useBIOS("ONE") }},
		"BIOS and NVMe":      {unknown, "switch the firmware to UEFI", func(p *pairing) { p.useBIOS("TWO") }},
		"BIOS, no driver":    {willNot, "no driver", func(p *pairing) { p.useBIOS("TWO"); p.remove("nvme") }},
		"marked for v2":      {will, "", func(p *pairing) { p.facts.CPULevel = 2 }},
		"marked for v3":      {willNot, "x86-64-v3 CPU, and this CPU lacks avx2", func(p *pairing) { p.facts.CPULevel = 3 }},
		"no flags":           {unknown, "x86-64-v3", func(p *pairing) { p.facts.CPULevel, p.inv.CPU.Flags = 3, nil }},
		"AlmaLinux 10":       {willNot, "such as alma-10-v2", func(p *pairing) { p.facts.OS, p.facts.Kernel = "AlmaLinux 10", el10 }},
		"AlmaLinux for v2":   {will, "", func(p *pairing) { p.facts.OS, p.facts.Kernel = "AlmaLinux 10", el10+"_v2" }},
		"Rocky on a SAS2008": {willNot, "disabled support for the controller of disk sda (1000:0072)", func(p *pairing) { p.facts.Kernel = el9 }},
		"Rocky beside one":   {will, "", func(p *pairing) { p.facts.Kernel, p.Settings.Disk = el9, "TWO" }},
		"no driver":          {willNot, "no network; add server drivers and firmware with lpmos image prepare os --for-metal", func(p *pairing) { p.remove("bnx2x") }},
		"prepared already":   {willNot, "--package NAME", func(p *pairing) { p.remove("bnx2x"); p.facts.Preparation.ForMetal = true }},
		"cannot be prepared": {willNot, "no network; use a bare-metal image", func(p *pairing) { p.remove("bnx2x"); p.facts.Preparation.NoMetal = "no" }},
		"an unused card":     {will, "no driver for NIC eth1", func(p *pairing) { p.remove("ice") }},
		"half of a bond":     {will, "no driver for NIC eth0", func(p *pairing) { p.remove("bnx2x"); p.Settings.Network = bond }},
		"the form's card":    {willNot, "eth1", func(p *pairing) { p.remove("ice"); p.Settings.Network = &settings.NetworkForm{Cards: []string{"2"}} }},
		"a network file":     {unknown, "which NICs", func(p *pairing) { p.remove("ice"); p.Settings.NetworkConfig = "version: 2" }},
		"a newer card":       {willNot, "does not support NIC eth0 (14e4:1760)", func(p *pairing) { p.card.Device = "1760" }},
		"a renamed driver":   {will, "", func(p *pairing) { p.facts.Driver("mpt3sas").Name = "mpt2sas" }},
		"no firmware":        {willNot, "requires e2.fw", func(p *pairing) { p.facts.Driver("bnx2x").LacksFirmware = "e2.fw" }},
		"a safe mode": {will, "safe mode", func(p *pairing) {
			p.facts.Driver("ice").LacksFirmware, p.Machine.AgentMAC = "ice.pkg", p.inv.NICs[1].MAC
		}},
		"not in the initramfs": {willNot, "would not find its root", func(p *pairing) { p.facts.Driver("mpt3sas").InInitramfs = false }},
		"nor is sd_mod":        {willNot, "(sd_mod)", func(p *pairing) { p.facts.Driver("sd_mod").BuiltIn = false }},
		"an unread initramfs":  {unknown, "could not read the initramfs", func(p *pairing) { p.facts.Initramfs = nil }},
		"built in":             {will, "", func(p *pairing) { *p.facts.Driver("mpt3sas") = wire.Driver{Name: "mpt3sas", BuiltIn: true} }},
		"half of a mirror":     {will, "that half of its mirror", func(p *pairing) { p.remove("nvme"); p.Settings = settings.Settings{Mirror: true, Disk: "ONE,TWO"} }},
		"this board":           {will, "", func(p *pairing) { p.facts.Driver("mpt3sas").PCI[0] += ":1028" }},
		"another board":        {willNot, "does not support", func(p *pairing) { p.facts.Driver("mpt3sas").PCI[0] += ":103c" }},
		"an unknown board":     {unknown, "only some boards", func(p *pairing) { p.facts.Driver("mpt3sas").PCI[0] += ":103c"; p.raid.Subsystem = "" }},
		"an unread kernel":     {unknown, "encrypted", func(p *pairing) { p.facts.Drivers, p.facts.Unchecked = nil, "it is encrypted" }},
	} {
		p := newPairing()
		c.change(p)
		plan, said := p.plan()
		if !slices.ContainsFunc(plan.Findings, func(f wire.Finding) bool { return f.Kind == c.verdict }) || !strings.Contains(said, c.says) {
			t.Errorf("%s: want %s and %q in\n%s", name, c.verdict, c.says, said)
		}
	}
}

func TestAdviceNamesNoCommandThatWouldRefuse(t *testing.T) {
	t.Parallel()
	for _, set := range []settings.Settings{{Mirror: true}, {Disk: "ONE", Data: []settings.DataDisks{{Disks: "TWO", Mount: "/srv"}}}} {
		for _, refusal := range []string{"", "its root is on LVM"} {
			p := newPairing()
			p.Settings, p.facts.MirrorReady, p.facts.Preparation = set, false, &wire.Preparation{NoPackages: refusal, NoMirror: refusal}
			_, said := p.plan()
			if strings.Contains(said, "lpmos image prepare") != (refusal == "") || !strings.Contains(said, refusal) {
				t.Errorf("with the refusal %q: %s", refusal, said)
			}
		}
	}
}

func TestARootKeepsItsSizeOrThePlanDoesNotPromiseIt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		layout wire.Layout
		says   string
		change func(*pairing)
	}{
		"cloud-init alone": {wire.Layout{KeepRoot: true}, "as requested", func(*pairing) {}},
		"growroot":         {wire.Layout{KeepRoot: true, Fence: true}, wire.FenceLabel, func(p *pairing) { p.facts.Initramfs.GrowsRoot = true }},
		"not known":        {wire.Layout{KeepRoot: true, Fence: true}, "as requested", func(p *pairing) { p.facts.Initramfs = nil }},
		"on an MBR":        {wire.Layout{}, "may expand it", func(p *pairing) { p.facts.Initramfs.GrowsRoot, p.facts.Table = true, "mbr" }},
		"a released agent": {wire.Layout{}, "may expand it", func(p *pairing) { p.inv.Version = 2 }},
	} {
		p := newPairing()
		p.Settings.KeepRoot = true
		c.change(p)
		plan, said := p.plan()
		if plan.Layout != c.layout || !strings.Contains(said, c.says) || strings.Contains(said, "as requested") != c.layout.KeepRoot {
			t.Errorf("%s: %+v\n%s", name, plan.Layout, said)
		}
	}
}
