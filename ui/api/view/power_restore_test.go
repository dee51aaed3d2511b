package view

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// According to the backup its agent runs, so nothing would start it for the boot.
func TestAQueuedBootDoesNotHideThatAMachineMayBeOff(t *testing.T) {
	t.Parallel()
	m := &fleet.Machine{BootID: "boot", SessionHash: "session", Inventory: &wire.Inventory{}, NextBoot: &fleet.NextBoot{Profile: "rescue"}}
	m.Power.Shutdown, m.Power.Problem = fleet.ShutdownPossible, &fleet.PowerProblem{Kind: fleet.ProblemPassword}
	if m.NeedsNetboot(nil) {
		t.Fatal("the machine should seem to run its agent")
	}
	if phase, text := withPower(m, nil, types.PhaseQueued, "boots rescue"); phase != types.PhaseWaiting {
		t.Errorf("got %s (%s), want it to wait for a person", phase, text)
	}
}
