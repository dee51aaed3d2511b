package planner

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

func fastImage() *planning.Image {
	img := readyImage()
	f := img.Facts
	f.UEFI, f.LoaderSigners = true, []string{"Microsoft Corporation UEFI CA 2011"}
	f.Entry = &wire.BootEntry{Kernel: wire.ImageFile{Path: "/boot/vmlinuz", Extents: []wire.FileExtent{{Start: 4096, Bytes: 4096}}},
		Args: "ro", Signers: []string{"Debian Secure Boot CA"}}
	return img
}

// fastInventory is the report of an R640.
func fastInventory(disks ...wire.Disk) wire.Inventory {
	inv := currentInventory(disks...)
	inv.System.Vendor, inv.System.Product = "Dell", "R640"
	inv.Firmware = wire.Firmware{Mode: "uefi", Version: "2.1"}
	return inv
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
		"old facts":                  {change: func(f facts, _ machine) { f.Entry = nil }, whyNot: "has not been inspected"},
		"an unknown loader":          {change: func(f facts, _ machine) { f.Entry, f.NoEntry = nil, "it is LILO" }, whyNot: "it is LILO"},
		"no cloud-init":              {change: func(f facts, _ machine) { f.Config = wire.ConfigNone }, whyNot: "cannot report"},
		"no seed":                    {change: func(f facts, _ machine) { f.NoSeed = "it is full" }, whyNot: "cannot report"},
		"no loader for the firmware": {change: func(f facts, _ machine) { f.UEFI = false }, whyNot: "a second time"},
		"an unsigned kernel":         {secureBoot: true, change: func(f facts, _ machine) { f.Entry.Signers = nil }, whyNot: "kernel of image debian-12 is not signed", warns: true},
		"another vendor's kernel":    {secureBoot: true, change: func(f facts, _ machine) { f.Entry.Signers = []string{"Canonical"} }, whyNot: "signed by Canonical"},
		"an unsigned loader":         {secureBoot: true, change: func(f facts, _ machine) { f.LoaderSigners = nil }, whyNot: "bootloader in image debian-12 is not signed", warns: true},
		"a stranger's loader":        {secureBoot: true, change: func(f facts, _ machine) { f.LoaderSigners = []string{"Eve"} }, whyNot: "signed by Eve", warns: true},
	} {
		img, reported := fastImage(), fastInventory(sda())
		reported.Firmware.SecureBoot = c.secureBoot
		c.change(img.Facts, &reported)
		p := mustPlan(t, reported, settings.Settings{FastBoot: true}, img)
		note := p.Notes[len(p.Notes)-1]
		if (p.FastBoot == nil) != (c.whyNot != "") || !strings.Contains(note, c.whyNot) || (p.FastBoot == nil) != strings.HasPrefix(note, "fast boot is unavailable") {
			t.Errorf("%s: the entry is %v, and the note says %q", name, p.FastBoot, note)
		}
		if strings.Contains(strings.Join(p.Warnings, "\n"), "disable Secure Boot") != c.warns {
			t.Errorf("%s: the warnings are %q", name, p.Warnings)
		}
		plain, _ := planFor(waitingMachine(reported), settings.Settings{}, img)
		if (plain.Hash() == p.Hash()) != (p.FastBoot == nil) {
			t.Errorf("%s: only a fast boot may change the hash, and it has to", name)
		}
	}
}

func TestAMirrorGetsAFastBootAndAnEraseDoesNot(t *testing.T) {
	t.Parallel()
	p := mustPlan(t, fastInventory(fourDisks()...), settings.Settings{FastBoot: true, Mirror: true}, fastImage())
	if p.FastBoot == nil || p.Storage.Mirror == nil {
		t.Errorf("the plan is %+v", p)
	}
	if refusal.CodeOf(settings.Settings{Erase: wire.EraseQuick, FastBoot: true}.Check()) != refusal.Invalid {
		t.Error("an erase takes a fast boot")
	}
}

func TestAResetIsPlannedOnlyWhereANodeCanAsk(t *testing.T) {
	t.Parallel()
	const card = "version: 2\nethernets: {a: {match: {macaddress: '" + mac1 + "'}}}\n"
	reach := &planning.Reach{Agent: netip.MustParseAddr("10.0.0.1"), Networks: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")}}
	for name, c := range map[string]struct {
		network string
		resets  bool
	}{
		"DHCP":                     {resets: true},
		"static":                   {network: "network: {version: 2, ethernets: {a: {addresses: [10.0.0.77/24]}}}", resets: true},
		"an address with options":  {network: "ethernets: {a: {addresses: [{10.0.0.77/24: {label: x}}]}}", resets: true},
		"version 1":                {network: "config: [{type: physical, name: a, subnets: [{type: static, address: 10.0.0.77}]}]", resets: true},
		"DHCP on a bridged bond":   {network: card + "bonds: {b: {interfaces: [a]}}\nbridges: {c: {interfaces: [b], dhcp4: yes}}", resets: true},
		"DHCP on a VLAN":           {network: card + "vlans: {v: {id: 5, link: a, dhcp4: true}}"},
		"DHCP on another card":     {network: "ethernets: {a: {match: {macaddress: '02:00:00:00:00:99'}, dhcp4: true}}"},
		"only its DNS is in reach": {network: "ethernets: {a: {addresses: [172.16.0.7/24], nameservers: {addresses: [10.0.0.1]}}}"},
		"no network":               {network: "network: {config: disabled}"},
	} {
		p, err := wordedPlan(planning.Input{Machine: waitingMachine(fastInventory(sda())), Image: fastImage(),
			Settings: settings.Settings{FastBoot: true, NetworkConfig: c.network}, Advice: planning.Advice{UsableBMC: true, Reach: reach}})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		note, _ := finding.FastBootNote(&p)
		if p.FastBoot == nil || p.RestartIfSilent != c.resets || strings.Contains(note, "no node can probe") == c.resets {
			t.Errorf("%s: reset is %v, and the review says %q", name, p.RestartIfSilent, note)
		}
	}
}
