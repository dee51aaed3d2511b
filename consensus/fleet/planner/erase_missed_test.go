package planner

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

func TestAnEraseMissesOnlyDisksThatAreKnownToExist(t *testing.T) {
	t.Parallel()
	hdd, nvme := plainDisk("H"), namespace("n1", false, wire.CommandFormat)
	hpa := wire.HiddenStorage{Kind: wire.HiddenHPA, Name: hdd.ID().String(), Disk: hdd.ID(), SizeBytes: gb}
	remapped := wire.HiddenStorage{Kind: wire.HiddenRemappedNVMe, Name: "x"}
	spare := wire.HiddenStorage{Kind: wire.HiddenUnallocated, Name: nvme.Serial, Device: nvme.Erasing.Device, SizeBytes: gb}
	both := func() wire.Inventory { return currentInventory(hdd, nvme) }
	zoned := currentInventory(hdd, offering("Z", wire.EraseOffer{Zoned: true}))
	for name, c := range map[string]struct {
		inv      wire.Inventory
		method   wire.EraseMethod
		selected []string
		want     string
	}{
		"ordinary disks":         {both(), wire.EraseClear, nil, ""},
		"RAID controller":        {hiding(both(), hiddenPERC), wire.EraseClear, nil, ""},
		"RAID volume":            {currentInventory(offering("V", wire.EraseOffer{RAID: "megaraid_sas"})), wire.EraseClear, nil, ""},
		"spare NVMe capacity":    {hiding(both(), spare), wire.EraseClear, nil, ""},
		"hidden NVMe":            {hiding(both(), remapped), wire.EraseClear, nil, "remapped_nvme_not_reached"},
		"hidden NVMe, quick":     {hiding(both(), remapped), wire.EraseQuick, nil, "remapped_nvme_not_reached"},
		"hidden NVMe, left out":  {hiding(both(), remapped), wire.EraseClear, []string{"H"}, ""},
		"hidden NVMe, selected":  {hiding(both(), remapped), wire.EraseClear, []string{"nvme"}, "remapped_nvme_not_reached"},
		"unwritable":             {zoned, wire.EraseClear, nil, "not_erased"},
		"unwritable, left out":   {zoned, wire.EraseClear, []string{"H"}, ""},
		"hidden sectors":         {hiding(both(), hpa), wire.EraseClear, []string{"H"}, "hpa_not_reached"},
		"hidden sectors, quick":  {hiding(both(), hpa), wire.EraseQuick, nil, ""},
		"another disk's sectors": {hiding(both(), hpa), wire.EraseClear, []string{"nvme"}, ""},
	} {
		p, err := planWith(c.inv, settings.Settings{Erase: c.method, EraseDisks: c.selected})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got := ""
		for _, f := range MissedByErase(&p, c.selected) {
			got += f.Kind
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
