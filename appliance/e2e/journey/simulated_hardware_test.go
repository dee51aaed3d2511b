//go:build system

package journey

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/ui/api/types"
)

//tier:no-qemu
func TestAPurgeEndsInACertificate(t *testing.T) {
	t.Parallel()
	layout := oneNode
	layout.Simulated = true
	r := newRack(t, layout)
	recording, err := filepath.Abs("../../../agent/recording/testdata/machines/plain.json") // its disks can sanitize
	r.do(err)
	r.startFleet("--from", recording)
	r.awaitMatches("state=discovered", 1)
	m := r.matches("state=discovered")[0]
	r.expect(r.lpmos("erase", m.ID, "--method", "purge", "--confirm", "2", "--wait"), 0, "sanitize", "erased and verified")
	r.awaitMatches("state=erased", 1)
	r.expect(r.lpmos("machine", "certificate", m.ID), 0, "Purge")
}

//tier:no-qemu
func TestAGracefulRebootOfAHungOSForcesThePowerOff(t *testing.T) {
	t.Parallel()
	r := lendingRack(t, oneNode, 1)
	r.run(r.lpmos("policy", "set", "--soft-off", "3"))
	userData := filepath.Join(t.TempDir(), "hang.yaml")
	r.do(os.WriteFile(userData, []byte("#cloud-config\n# lpmos-sim: hang=1ms\n"), 0o600))
	r.run(r.lpmos("install", "--select", "*", "--user-data", userData, "--confirm", "1", "--wait"))
	name := r.simName(0)
	r.run(r.lpmos("machine", "power", name, "restart", "--confirm", "1"))
	r.everyBMC("did not get a shutdown and then a forced power-off", func(b lab.BMCState) bool { return b.Shutdowns > 0 && b.PowerOffs == 1 })
	r.expect(r.lpmos("audit"), 0, "forcing power off")
	if m := r.machineNamed(name); m.Phase != types.PhaseInstalled || m.Power.State != "on" {
		t.Errorf("got phase %s and power %+v, want installed and on", m.Phase, m.Power)
	}
}
