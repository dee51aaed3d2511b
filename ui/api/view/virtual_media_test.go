package view

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
)

func TestOnlyVirtualMediaIsSkippedWithoutAWarning(t *testing.T) {
	t.Parallel()
	remote := &wire.EraseOffer{Remote: true}
	for _, tc := range []struct {
		disk                    wire.Disk
		wantWarnings, wantNotes int
	}{
		{wire.Disk{Serial: "CD", Transport: "usb", ReadOnly: true, Erasing: remote}, 0, 0},
		{wire.Disk{Serial: "FLASH", Transport: "usb", Erasing: remote}, 0, 1},
		{wire.Disk{Serial: "STICK", Transport: "usb", Removable: true}, 1, 0},
		{wire.Disk{Serial: "LUN", Transport: "iscsi", ReadOnly: true, Erasing: remote}, 1, 0},
	} {
		for _, kind := range []string{"remote_not_erased", "removable_not_erased"} {
			m := &fleet.Machine{Inventory: &wire.Inventory{Disks: []wire.Disk{tc.disk}}}
			skipped := *finding.New(kind, "disk", tc.disk.Serial+" (1 GB)")
			skipped.Severity = wire.SeverityWarning
			shown := DisplayPlan(m, &wire.Plan{Findings: []wire.Finding{skipped}, Warnings: []string{"as stored"}})
			if len(shown.Warnings) != tc.wantWarnings || len(PlanNotices(shown)) != tc.wantWarnings {
				t.Errorf("%s, %s: warnings %q, want %d", tc.disk.Serial, kind, shown.Warnings, tc.wantWarnings)
			}
			if got := strings.Count(strings.Join(shown.Notes, " "), tc.disk.Serial); got != tc.wantNotes {
				t.Errorf("%s, %s: notes %q, want %d", tc.disk.Serial, kind, shown.Notes, tc.wantNotes)
			}
		}
	}
}
