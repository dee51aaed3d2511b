package agents

import (
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestOnlyTheDiskThatFailedIsBlamed(t *testing.T) {
	t.Parallel()
	a, b := wire.DiskID{Serial: "S1"}, wire.DiskID{Serial: "S1B"}
	mirror := &wire.Plan{Erase: wire.PlanDisk{DiskID: a}, AlsoErase: []wire.PlanDisk{{DiskID: b}}}
	for name, c := range map[string]struct {
		said wire.TaskError
		want []wire.DiskID
	}{
		"named, beside a stranger": {wire.TaskError{Code: wire.CodeDiskError, Failing: []wire.DiskID{b, {Serial: "other"}}}, []wire.DiskID{b}},
		"a released agent":         {wire.TaskError{Code: wire.CodeDiskError, Message: "disk sdb (serial S1B) is failing: it cannot be written; replace it, then retry"}, []wire.DiskID{b}},
		"a full volume":            {wire.TaskError{Code: wire.CodeDiskError, Message: "disk sda (serial S1) is failing: it cannot be written; free up space in its backing storage, then retry"}, nil},
	} {
		if got := failingDisks(mirror, &c.said); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
