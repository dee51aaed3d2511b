package planner

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

func imageUUIDs() []wire.VolumeUUIDs {
	return []wire.VolumeUUIDs{{Partition: 1, UUID: "e5b0", PartUUID: "aa-01"}, {Partition: 2, UUID: "f007", PartUUID: "aa-02"}}
}

func TestADiskThatStaysWithTheUUIDsOfTheNewSystem(t *testing.T) {
	t.Parallel()
	type given struct {
		*wire.Disk
		inv   *wire.Inventory
		facts *wire.ImageFacts
		spec  *settings.Settings
	}
	onlyPartUUID := []wire.VolumeUUIDs{{Partition: 7, PartUUID: "aa-02"}}
	for name, c := range map[string]struct {
		change           func(given)
		refusal, warning string
	}{
		"a clone":            {func(given) {}, "disk DATA has UUID=f007", ""},
		"with an old seed":   {func(g given) { g.Seeds = []int{3} }, "--disk DATA --method quick", ""},
		"a PARTUUID":         {func(g given) { g.UUIDs = onlyPartUUID }, "PARTUUID=aa-02", ""},
		"an unused PARTUUID": {func(g given) { g.UUIDs, g.facts.MirrorReady = onlyPartUUID, true }, "", ""},
		"other UUIDs":        {func(g given) { g.UUIDs, g.facts.UUIDs[0].UUID = []wire.VolumeUUIDs{{PartUUID: "bb-01"}}, "" }, "", ""},
		"erased as well":     {func(g given) { g.spec.EraseOthers = wire.EraseQuick }, "", ""},
		"read-only":          {func(g given) { g.ReadOnly = true }, "", "disk DATA has UUID=f007"},
		"failing":            {func(g given) { g.Contents.Unreadable = "sector 9" }, "", "disk DATA has UUID=f007"},
		"on a SAN":           {func(g given) { g.Transport = "fc" }, "", "disk DATA has UUID=f007"},
		"not reported":       {func(g given) { g.UUIDs = nil }, "", "its UUIDs are unknown"},
		"an odd serial":      {func(g given) { g.Serial = "A B;C" }, "--disk 'A B;C' --method", ""},
		"a shared serial": {func(g given) {
			g.WWN = "eui.01"
			g.inv.Disks = append(g.inv.Disks, wire.Disk{Name: "sdc", Serial: "DATA", WWN: "eui.02", SizeBytes: 950 * gb})
		}, "--disk eui.01 --method", ""},
		"two clones": {func(g given) {
			g.inv.Disks = append(g.inv.Disks, wire.Disk{Name: "sdc", Serial: "MORE", SizeBytes: 950 * gb, Contents: g.Contents, UUIDs: g.UUIDs})
		}, "--disk DATA --disk MORE --method", ""},
	} {
		t.Run(name, func(t *testing.T) {
			img, inv := imageWithFacts(), twoDisks()
			img.Facts.Version, img.Facts.UUIDs = wire.FactsVersion, imageUUIDs()
			clone := &inv.Disks[1]
			clone.Contents, clone.UUIDs = wire.Contents{Table: "gpt", OS: img.Facts.OS}, imageUUIDs()
			var set settings.Settings
			c.change(given{clone, &inv, img.Facts, &set})
			p, err := planFor(waitingMachine(inv), set, img)
			if c.refusal != "" {
				wantError(t, err, c.refusal)
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			text := said(&p)
			if strings.Contains(text, "UUID") != (c.warning != "") || !strings.Contains(text, c.warning) {
				t.Errorf("the plan says\n%s\nwant %q", text, c.warning)
			}
		})
	}
}

func TestARelayedInstallIsNotToldToEraseFirst(t *testing.T) {
	t.Parallel()
	img, inv := imageWithFacts(), twoDisks()
	img.Facts.Version, img.Facts.UUIDs = wire.FactsVersion, imageUUIDs()
	inv.Disks[1].Contents, inv.Disks[1].UUIDs = wire.Contents{Table: "gpt", OS: img.Facts.OS}, imageUUIDs()
	_, err := Make(planning.Input{Machine: waitingMachine(inv), Image: img, Advice: planning.Advice{Relayed: true}})
	wantError(t, err, "or add --erase-others")
}
