package checkup

import (
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestAFindingSaysWhereItsDiskIs(t *testing.T) {
	t.Parallel()
	m := server(1)
	a, b := &m.Readings.Disks[0], &m.Readings.Disks[1]
	a.Grade, a.Reason, a.Place = wire.GradeBad, "it is worn out", wire.DiskPlace{Slot: "7"}
	b.Place = wire.DiskPlace{Bay: "0", Enclosure: "0x5a"}
	m.Checked = &fleet.DatedCheck{CheckResult: wire.CheckResult{Disks: []wire.DiskTrial{{Disk: a.Disk, Trial: wire.Trial{Grade: wire.GradeBad, Reason: "a read failed"}}}}}
	members := []fleet.ArrayMember{{Disk: a.Disk, State: wire.MemberInSync}, {Disk: b.Disk, State: wire.MemberMissing}}
	m.Installed = &fleet.Installed{Storage: &fleet.Storage{Arrays: []fleet.Array{{Name: "root", Members: members}}}}
	want := []string{
		"disk b in bay 0 of enclosure 0x5a is missing or has failed: root is running on one disk",
		"disk a is failing: it is worn out, and a read failed (the disk is in PCIe slot 7)",
	}
	if got := Faults(m); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
	if got := Describe(m.Faults(), nil); !slices.Equal(got, []string{"disk b is missing or has failed", "disk a is failing: it is worn out, and a read failed"}) {
		t.Errorf("in the past: %q", got)
	}
}
