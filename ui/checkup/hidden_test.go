package checkup

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestHiddenDisksAreNotCalledGood(t *testing.T) {
	t.Parallel()
	raid := wire.HiddenStorage{Kind: wire.HiddenRAID, Name: "PERC at 0000:18:00.0", Driver: "megaraid_sas"}
	hiding := func(h wire.HiddenStorage) func(*fleet.Machine) {
		return func(m *fleet.Machine) { m.Inventory.Hidden = []wire.HiddenStorage{h} }
	}
	noDisks := func(m *fleet.Machine) { m.Inventory.Disks = nil }
	passedThrough := func(m *fleet.Machine) { m.Inventory.Disks[0].Path = "pci-0000:18:00.0-scsi-0:0:0:0" }
	for name, c := range map[string]struct {
		machine *fleet.Machine
		want    wire.Grade
		finding string
	}{
		"all hidden":         {server(1, hiding(raid), noDisks), wire.GradeUnknown, "PERC"},
		"beside a boot disk": {server(1, hiding(raid)), wire.GradeUnknown, "PERC"},
		"remapped NVMe":      {server(1, hiding(wire.HiddenStorage{Kind: wire.HiddenRemappedNVMe})), wire.GradeUnknown, "AHCI"},
		"passed through":     {server(1, hiding(raid), passedThrough), wire.GradeGood, ""},
		"diskless":           {server(1, noDisks), wire.GradeGood, ""},
	} {
		got, findings := Health(c.machine), strings.Join(HiddenDisks(c.machine), "")
		if got != c.want || !strings.Contains(findings, c.finding) || (findings == "") != (c.finding == "") {
			t.Errorf("%s: got %s with %q, want %s with %q", name, got, findings, c.want, c.finding)
		}
	}
}
