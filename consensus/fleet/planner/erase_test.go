package planner

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// raidMember is one of the members of a Linux RAID.
func raidMember(serial string, members int) wire.Disk {
	d := plainDisk(serial)
	d.Contents.Signatures = []string{"md"}
	d.Arrays = []wire.ArrayPart{{Kind: "md", Array: "old", Member: serial, Members: members}}
	return d
}

// planWith plans an erase, or an install of debian-12, for a machine that has just reported.
func planWith(reported wire.Inventory, set settings.Settings) (wire.Plan, error) {
	if set.OnlyErases() {
		return planFor(waitingMachine(reported), set, nil)
	}
	return planFor(waitingMachine(reported), set, debian())
}

// commandsOf words a plan as "A=overwrite B=format". A namespace goes by its WWN.
func commandsOf(p wire.Plan) string {
	var words []string
	for _, d := range p.Disks() {
		name := d.Serial
		if d.Transport == "nvme" {
			name = d.WWN
		}
		words = append(words, name+"="+string(d.Command))
	}
	return strings.Join(words, " ")
}

func TestAnEraseChoosesDisksAndCommands(t *testing.T) {
	t.Parallel()
	const format, block, crypto = wire.CommandFormat, wire.CommandSanitizeBlock, wire.CommandSanitizeCrypto
	sanitizes := []wire.EraseCommand{crypto, block}
	good, frozen := offering("A", wire.EraseOffer{Commands: sanitizes}), offering("F", wire.EraseOffer{Commands: sanitizes, Frozen: true})
	volume, locked := offering("V", wire.EraseOffer{Commands: sanitizes, RAID: "megaraid_sas"}), offering("L", wire.EraseOffer{Locked: true})
	lun, readOnly, hdd := offering("SAN", wire.EraseOffer{Remote: true}), plainDisk("RO"), plainDisk("H")
	readOnly.ReadOnly, hdd.Rotational = true, true
	path1, path2 := sda(), sda()
	path2.Name = "sdz"
	twin := plainDisk("T")
	twin.Name = "other"
	device := []wire.Disk{namespace("n1", false, format, crypto), namespace("n2", false, format, crypto)}
	formatsAll := []wire.Disk{namespace("n1", true, format), namespace("n2", true, format)}

	for name, c := range map[string]struct {
		disks  []wire.Disk
		method wire.EraseMethod
		named  []string
		want   string // the commands, or else a part of the refusal
		says   string // a part of what is not reached, or of a warning
	}{
		"quick":                 {[]wire.Disk{good, frozen}, "quick", nil, "A=signatures F=signatures", ""},
		"clear takes the best":  {[]wire.Disk{good, frozen, hdd}, "clear", nil, "A=sanitize_block F=overwrite H=overwrite", ""},
		"purge":                 {[]wire.Disk{good}, "purge", nil, "A=sanitize_block", ""},
		"purge, frozen":         {[]wire.Disk{good, frozen}, "purge", nil, "cannot purge disk F (100 GB) on machine ser1: it is frozen", ""},
		"purge, no sanitize":    {formatsAll, "purge", nil, "does not support a sanitize command; use method clear", ""},
		"purge, volume":         {[]wire.Disk{volume}, "purge", nil, "hardware RAID volume", ""},
		"clear, volume":         {[]wire.Disk{volume}, "clear", nil, "V=overwrite", "the disks behind it and any spares are not reached"},
		"locked":                {[]wire.Disk{good, locked}, "quick", nil, "password-locked", ""},
		"locked, not named":     {[]wire.Disk{good, locked}, "purge", []string{"a"}, "A=sanitize_block", ""},
		"whole device":          {device, "purge", []string{"NVME"}, "n1=sanitize_crypto n2=sanitize_crypto", ""},
		"one namespace, purge":  {device, "purge", []string{"n1"}, "erases every namespace", ""},
		"one namespace, clear":  {device, "clear", []string{"n1"}, "n1=format", ""},
		"format takes all":      {formatsAll, "clear", nil, "n1=format n2=format", ""},
		"format would take all": {formatsAll, "clear", []string{"n2"}, "n2=overwrite", ""},
		"remote":                {[]wire.Disk{hdd, lun}, "clear", nil, "H=overwrite", "erased only if you select it"},
		"remote by a rule":      {[]wire.Disk{hdd, lun}, "clear", []string{">1GB"}, "H=overwrite", ""},
		"remote by name":        {[]wire.Disk{hdd, lun}, "clear", []string{"SAN"}, "SAN=overwrite", "other machines may be using it"},
		"a rule takes all":      {[]wire.Disk{good, frozen, hdd}, "quick", []string{"ssd"}, "A=signatures F=signatures", ""},
		"smallest takes one":    {[]wire.Disk{good, frozen, hdd}, "quick", []string{"smallest ssd", "H"}, "A=signatures H=signatures", ""},
		"no match":              {[]wire.Disk{good}, "quick", []string{"A", "hdd"}, `no disk on machine ser1 matches "hdd"`, ""},
		"two paths":             {[]wire.Disk{path1, path2}, "clear", nil, "DISK-A=overwrite", ""},
		"read-only":             {[]wire.Disk{hdd, readOnly}, "clear", nil, "H=overwrite", "RO (100 GB) is not erased: it is read-only"},
		"read-only by name":     {[]wire.Disk{hdd, readOnly}, "clear", []string{"RO"}, "on machine ser1: it is read-only", ""},
		"twins":                 {[]wire.Disk{hdd, twin, plainDisk("T")}, "clear", nil, "H=overwrite", "mistaken for each other"},
		"nothing":               {[]wire.Disk{readOnly}, "clear", nil, "has no disk that can be erased", ""},
		"half of an array":      {[]wire.Disk{raidMember("M1", 2), raidMember("M2", 2)}, "quick", []string{"M1"}, "M1=signatures", "may span disk M2"},
	} {
		p, err := planWith(currentInventory(c.disks...), settings.Settings{Erase: c.method, EraseDisks: c.named})
		if err != nil {
			if !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: refused with %q, want %q", name, err, c.want)
			}
			continue
		}
		if got := commandsOf(p); got != c.want || p.Installs() {
			t.Errorf("%s: the plan is %q, want %q", name, got, c.want)
		}
		said := strings.Join(slices.Concat(p.Erasure.NotReached, p.Warnings), "\n")
		if !strings.Contains(said, c.says) || (c.says == "" && said != "") {
			t.Errorf("%s: the plan says %q, want %q", name, said, c.says)
		}
	}
}

func TestAnEraseNamesWhatItCannotSee(t *testing.T) {
	t.Parallel()
	reported := currentInventory(namespace("n1", false, wire.CommandFormat, wire.CommandSanitizeBlock))
	reported.Detached = []wire.DetachedNamespace{{Device: "dev", Serial: "NVME", Number: 2, SizeBytes: gb}}
	reported.PCI = []wire.PCIDevice{{Address: "0000:3b:00.0", Vendor: "9005", Device: "028f", Class: "010700"}, {Class: "020000"}}

	all, err := planWith(reported, settings.Settings{Erase: wire.EraseClear})
	if err != nil || commandsOf(all) != "n1=sanitize_block" {
		t.Fatalf("the plan is %q: %v", commandsOf(all), err)
	}
	if e := all.Erasure; len(e.Detached) != 1 || len(e.NotReached) != 1 || !strings.Contains(e.NotReached[0], "0000:3b:00.0") {
		t.Errorf("the erasure is %+v", e)
	}
	if !strings.Contains(strings.Join(all.Warnings, ""), "namespace 2 of NVMe device NVME (1 GB) is detached but will also be erased") {
		t.Errorf("the warnings are %q", all.Warnings)
	}
	named, err := planWith(reported, settings.Settings{Erase: wire.EraseClear, EraseDisks: []string{"n1"}})
	if err != nil || commandsOf(named) != "n1=format" || !strings.Contains(named.Erasure.NotReached[0], "namespace 2") {
		t.Errorf("with a named disk the plan is %q with %+v: %v", commandsOf(named), named.Erasure, err)
	}
}

func TestAnErasePlanDoesNotDependOnTheKernelsNames(t *testing.T) {
	t.Parallel()
	disks := []wire.Disk{plainDisk("A"), offering("B", wire.EraseOffer{RAID: "hpsa"}), plainDisk("C")}
	disks[2].ReadOnly = true
	before, _ := planWith(currentInventory(disks...), settings.Settings{Erase: wire.EraseClear})
	slices.Reverse(disks)
	disks[0].Name, disks[1].Name, disks[2].Name = "sdx", "sdy", "sdz"
	after, err := planWith(currentInventory(disks...), settings.Settings{Erase: wire.EraseClear})
	if err != nil || before.Hash() != after.Hash() {
		t.Errorf("the plan has changed (%v) from\n%s\nto\n%s", err, plain.JSON(before), plain.JSON(after))
	}
}

func TestAnOutdatedAgentGetsNoPlan(t *testing.T) {
	t.Parallel()
	reported := inventory(plainDisk("A"), plainDisk("B"))
	reported.Version = 1
	for _, set := range []settings.Settings{{Erase: wire.EraseQuick}, {Image: "debian-12"}} {
		if _, err := planWith(reported, set); err == nil || !strings.Contains(err.Error(), "network boot the machine again") {
			t.Errorf("%s: %v", set.Purpose(), err)
		}
	}
}

func TestAnInstallEmptiesTheOtherDisks(t *testing.T) {
	t.Parallel()
	stick, seeded := plainDisk("USB"), plainDisk("S")
	stick.Transport, seeded.Seeds = "usb", []int{0}
	lun := raidMember("SAN", 3)
	lun.Transport = "fc"
	for name, c := range map[string]struct {
		disks  []wire.Disk
		method wire.EraseMethod
		want   string
	}{
		"others":           {[]wire.Disk{plainDisk("A"), seeded, stick}, "clear", "A= S=overwrite"},
		"no others":        {[]wire.Disk{plainDisk("A")}, "purge", "A="},
		"same device":      {[]wire.Disk{namespace("n1", true, wire.CommandFormat, wire.CommandSanitizeBlock), namespace("n2", true, wire.CommandFormat, wire.CommandSanitizeBlock)}, "clear", "n1= n2=overwrite"},
		"never less":       {[]wire.Disk{plainDisk("A"), plainDisk("B")}, "purge", "cannot purge disk B (100 GB)"},
		"a mirror":         {[]wire.Disk{raidMember("A", 2), raidMember("B", 2)}, "quick", "A= B=signatures"},
		"a mirror, kept":   {[]wire.Disk{raidMember("A", 2), raidMember("B", 2)}, "", "--erase-others to erase all of its member disks"},
		"a member missing": {[]wire.Disk{raidMember("A", 3), raidMember("B", 3)}, "quick", "lpmos erase ser1 --method quick"},
		"a member outside": {[]wire.Disk{raidMember("A", 3), raidMember("B", 3), lun}, "quick", "--erase-others only handles"},
	} {
		p, err := planWith(currentInventory(c.disks...), settings.Settings{Image: "debian-12", EraseOthers: c.method})
		if err != nil {
			if !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: refused with %q, want %q", name, err, c.want)
			}
			continue
		}
		if got := commandsOf(p); got != c.want || !p.Installs() || len(p.Relabel) > 0 || len(p.Disks())+len(p.Untouched) != len(c.disks) {
			t.Errorf("%s: the plan is %q, want %q; it keeps %v and relabels %v", name, got, c.want, p.Untouched, p.Relabel)
		}
	}
}
