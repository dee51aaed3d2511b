package planner

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

var hiddenPERC = wire.HiddenStorage{Kind: wire.HiddenRAID, Name: "storage controller 1000:005d at 0000:18:00.0", Driver: "megaraid_sas"}

func sanitizing(serial string) wire.Disk {
	return offering(serial, wire.EraseOffer{Commands: []wire.EraseCommand{wire.CommandSanitizeBlock, wire.CommandSanitizeCrypto}})
}

func hiding(inv wire.Inventory, hidden ...wire.HiddenStorage) wire.Inventory {
	inv.Hidden = hidden
	inv.RepeatHidden()
	return inv
}

func TestAPlanBeginsWithWhatIsNotReached(t *testing.T) {
	t.Parallel()
	plain, good, zoned := plainDisk("H"), sanitizing("A"), offering("Z", wire.EraseOffer{Zoned: true})
	formats, sanitizes := namespace("n1", false, wire.CommandFormat), namespace("n1", false, wire.CommandSanitizeBlock)
	in := func(d wire.Disk, kind wire.HiddenKind) []wire.HiddenStorage {
		if d.Transport == "nvme" {
			return []wire.HiddenStorage{{Kind: kind, Name: d.Serial, Device: d.Erasing.Device, SizeBytes: gb}}
		}
		return []wire.HiddenStorage{{Kind: kind, Name: d.Serial, Disk: d.ID(), SizeBytes: gb}}
	}
	for _, c := range []struct {
		disks  []wire.Disk
		hidden []wire.HiddenStorage
		want   string // the kind of the only place that is not reached
	}{
		{[]wire.Disk{good}, []wire.HiddenStorage{hiddenPERC}, "raid_controller_not_reached"},
		{[]wire.Disk{offering("V", wire.EraseOffer{RAID: "megaraid_sas"})}, []wire.HiddenStorage{hiddenPERC}, "raid_controller_not_reached"},
		{[]wire.Disk{good}, []wire.HiddenStorage{{Kind: wire.HiddenRemappedNVMe, Name: "x"}}, "remapped_nvme_not_reached"},
		{[]wire.Disk{sanitizes}, []wire.HiddenStorage{{Kind: wire.HiddenNoNamespace, Name: "x"}}, "no_namespace_not_reached"},
		{[]wire.Disk{good}, []wire.HiddenStorage{{Kind: wire.HiddenPersistentMemory}}, "persistent_memory_not_reached"},
		{[]wire.Disk{good, plain}, in(plain, wire.HiddenHPA), "hpa_not_reached"},
		{[]wire.Disk{plain}, in(plain, wire.HiddenDCO), "dco_not_reached"},
		{[]wire.Disk{plain}, in(plain, wire.HiddenSectorsUnknown), "hidden_sectors_unknown"},
		{[]wire.Disk{formats}, in(formats, wire.HiddenUnallocated), "unallocated_not_reached"},
		{[]wire.Disk{formats}, in(formats, wire.HiddenNamespacesUnknown), "namespaces_unknown"},
		{[]wire.Disk{good, zoned}, nil, "not_erased"},
		{[]wire.Disk{good}, in(good, wire.HiddenHPA), ""},
		{[]wire.Disk{sanitizes}, in(sanitizes, wire.HiddenUnallocated), ""},
	} {
		p, err := planWith(hiding(currentInventory(c.disks...), c.hidden...), settings.Settings{Erase: wire.EraseClear})
		if err != nil {
			t.Fatal(err)
		}
		first, notReached := p.Findings[0], p.Erasure.NotReached
		switch {
		case c.want == "":
			if len(notReached) > 0 || !strings.Contains(strings.Join(p.Warnings, ""), "only a sanitize command can erase") {
				t.Errorf("%+v: not reached are %q, and the warnings %q", c.hidden, notReached, p.Warnings)
			}
		case first.Kind != c.want || first.Severity != wire.SeverityNotReached || finding.WayOn(first) == "":
			t.Errorf("%s: the first finding is %+v", c.want, first)
		case !slices.Equal(notReached, []string{finding.Hashed.Text(first)}) || len(p.Warnings) > 0:
			t.Errorf("%s: not reached are %q, and the warnings %q", c.want, notReached, p.Warnings)
		}
	}
}

func TestOnlyClearFallsBackAndOnlyWithAnAgentThatKnowsHow(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		set     settings.Settings
		version int
		want    wire.EraseCommand
	}{
		"clear":       {settings.Settings{Erase: wire.EraseClear}, wire.InventoryVersion, wire.CommandOverwrite},
		"the others":  {settings.Settings{Image: "debian-12", EraseOthers: wire.EraseClear}, wire.InventoryVersion, wire.CommandOverwrite},
		"purge":       {settings.Settings{Erase: wire.ErasePurge}, wire.InventoryVersion, ""},
		"overwrite":   {settings.Settings{Erase: wire.EraseClear, EraseCommand: wire.CommandOverwrite}, wire.InventoryVersion, ""},
		"older agent": {settings.Settings{Erase: wire.EraseClear}, 2, ""},
	} {
		reported := currentInventory(sanitizing("A"), sanitizing("B"))
		reported.Version = c.version
		p, err := planWith(reported, c.set)
		if err != nil || p.AlsoErase[0].Fallback != c.want || (p.Installs() && p.Erase.Fallback != "") {
			t.Errorf("%s: %v, with %+v", name, err, p.Disks())
		}
	}
}

func TestAPersonChoosesTheCommand(t *testing.T) {
	t.Parallel()
	frozen, locked := sanitizing("F"), offering("L", wire.EraseOffer{Locked: true, TCG: true})
	frozen.Erasing.Frozen = true
	device := []wire.Disk{namespace("n1", true, wire.CommandFormat), namespace("n2", true, wire.CommandFormat)}
	for _, c := range []struct {
		disks   []wire.Disk
		named   []string
		command wire.EraseCommand
		want    string // the commands, or a part of the refusal
	}{
		{[]wire.Disk{sanitizing("A"), frozen}, nil, "overwrite", "A=overwrite F=overwrite"},
		{[]wire.Disk{sanitizing("A"), frozen}, []string{"A"}, "sanitize_crypto", "A=sanitize_crypto"},
		{[]wire.Disk{sanitizing("A"), frozen}, nil, "sanitize_crypto", "frozen by the firmware; change or omit the erase command"},
		{[]wire.Disk{sanitizing("A")}, nil, "format", "it supports only overwrite, sanitize_block, sanitize_crypto"},
		{device, []string{"n1"}, "format", "erases every namespace"},
		{[]wire.Disk{locked}, nil, "overwrite", "locked self-encrypting drive (TCG)"},
	} {
		p, err := planWith(currentInventory(c.disks...), settings.Settings{Erase: wire.EraseClear, EraseDisks: c.named, EraseCommand: c.command})
		if (err != nil && !strings.Contains(err.Error(), c.want)) || (err == nil && commandsOf(p) != c.want) {
			t.Errorf("want %q, got %q, %v", c.want, commandsOf(p), err)
		}
	}
}
