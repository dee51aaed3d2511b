package fleet

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestOnlyAMachineThatIsKnownToBeBlankStaysInTheAgent(t *testing.T) {
	t.Parallel()
	card := withDebian(sda())
	card.Name, card.Serial, card.WWN, card.Removable = "mmcblk0", "CARD", "", true
	for name, c := range map[string]struct {
		change func(*wire.Inventory)
		want   BootAction
	}{
		"a blank disk":     {func(*wire.Inventory) {}, BootAgent},
		"no disk":          {func(inv *wire.Inventory) { inv.Disks = nil }, BootLocal},
		"an OS on a card":  {func(inv *wire.Inventory) { inv.Disks = append(inv.Disks, card) }, BootLocal},
		"RAID mode":        {func(inv *wire.Inventory) { inv.Hidden = []wire.HiddenStorage{{Kind: wire.HiddenRemappedNVMe}} }, BootLocal},
		"an unusable disk": {func(inv *wire.Inventory) { inv.Unusable = []string{"sdb"} }, BootLocal},
	} {
		r, found := newRig(t), report("boot-1", sda())
		c.change(&found.Inventory)
		r.must(RaiseLevel{Level: Level}, found)
		wantSame(t, name, r.s.Boot(mac1).Action, c.want)
	}
}

func TestOnlyANewBootThatNobodyAskedForIsUnasked(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		level  int
		before []Body
		want   bool
	}{
		"unknown":             {Level, nil, true},
		"during an upgrade":   {LevelObserved, nil, false},
		"blank the last time": {Level, []Body{report("boot-0", sda())}, true},
		"added":               {Level, []Body{PutMachines{[]MachineEdit{{NewID: "m1", MACs: []string{mac1}}}}}, false},
	} {
		r := newRig(t)
		r.must(RaiseLevel{Level: c.level})
		for _, b := range c.before {
			r.must(b)
		}
		found := report("boot-1", withDebian(sda()))
		r.must(found, found) // an agent may report twice
		wantSame(t, name, !r.machine("m1").UnaskedSince.IsZero(), c.want)
	}
}
