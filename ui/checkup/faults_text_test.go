package checkup

import (
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestAFaultAcceptedInAReleaseStaysAcceptedAndIsReworded(t *testing.T) {
	t.Parallel()
	for reported, shown := range map[string]string{
		"it expects to fail soon":                                "SMART predicts a failure",
		"it predicts its own failure (sense 5d/10)":              "SMART predicts a failure (sense 5d/10)",
		"it cannot read 1 sector; it has replaced 8 bad sectors": "1 sector cannot be read; 8 bad sectors reallocated",
		"a reason from a newer agent":                            "a reason from a newer agent",
	} {
		disk := wire.Disk{Name: "sda", Serial: "A"}
		m := &fleet.Machine{Inventory: &wire.Inventory{Disks: []wire.Disk{disk}}, Readings: &fleet.DatedReadings{}}
		m.Readings.Disks = []wire.DiskHealth{{Disk: disk.ID(), Grade: wire.GradeBad, Reason: reported}}
		m.Accepted = &fleet.Acceptance{Faults: []fleet.Fault{{Kind: fleet.FaultDiskReading, Disk: disk.ID(), Reason: reported}}}
		if got := Faults(m); !slices.Equal(got, []string{"disk A is failing: " + shown}) {
			t.Errorf("the faults are %q, want the reason %q", got, shown)
		}
		if got := Disks(m)[0].Reason; got != shown {
			t.Errorf("the disk's reason is %q, want %q", got, shown)
		}
		if left := m.UnacceptedFaults(); len(left) > 0 {
			t.Errorf("no longer accepted: %+v", left)
		}
	}
}
