//go:build system

package journey

import (
	"testing"

	"github.com/lpmos/lpmos/ui/api/types"
)

//tier:no-qemu
func TestARebootThatWasNotCarriedOutEnds(t *testing.T) {
	t.Parallel()
	r := lendingRack(t, oneNode, 1)
	r.run(r.lpmos("install", "--select", "*", "--confirm", "1", "--wait"))
	name := r.simName(0)
	wantInstalled := func(failedAction string) {
		t.Helper()
		if m := r.machineNamed(name); m.Phase != types.PhaseInstalled || m.Power.FailedAction != failedAction {
			t.Fatalf("got phase %s and failed action %q, want installed and %q", m.Phase, m.Power.FailedAction, failedAction)
		}
	}
	r.run(r.lpmos("lab", "bmc", "--dir", r.dir, "sim0", "--fault", "wrong-password"))
	r.expect(r.lpmos("machine", "power", name, "restart", "--confirm", "1"), 1)
	wantInstalled("cycle")
	r.run(r.lpmos("machine", "resolve", name, "power"))
	wantInstalled("")

	r.expect(r.lpmos("machine", "power", name, "restart", "--confirm", "1"), 1)
	wantInstalled("cycle")
	r.run(r.lpmos("lab", "bmc", "--dir", r.dir, "sim0", "--heal"))
	r.run(r.lpmos("machine", "power", name, "status"))
	wantInstalled("cycle") // a working BMC does not make up for the reboot
	r.run(r.lpmos("machine", "power", name, "restart", "--confirm", "1"))
	wantInstalled("")
}
