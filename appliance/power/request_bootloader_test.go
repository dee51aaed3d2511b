package power

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestARebootForTheBootloaderIsGracefulAndSparesAnOS(t *testing.T) {
	t.Parallel()
	for bootsOS, want := range map[bool]string{false: "netboot button off netboot", true: "netboot"} {
		var hasOS atomic.Bool
		r := newRig(t, 3, func(c *Controller) {
			c.Asked = func(string, time.Time) (firmware, system bool) { return true, hasOS.Load() }
		})
		h := r.newHost("ipmi", false)
		r.do(fleet.DeleteMachine{MachineID: h.id})
		h.id = "declared" // it has never netbooted
		r.do(fleet.PutMachines{Edits: []fleet.MachineEdit{{NewID: h.id, MACs: []string{h.mac}}}})
		r.do(fleet.PutBMC{MachineID: h.id, Address: &h.address})
		r.want(h, "", "")
		r.do(fleet.CreateBatch{ID: "b", Settings: fleet.Settings{Image: consensustest.Image().Image.Name}, Restart: true,
			Plans: []fleet.BatchPlan{{MachineID: h.id, TaskID: "t", PhoneToken: "token", Power: fleet.ChangePowerOn, Retries: true}}})
		r.Until("the machine is started", func() bool { return h.history() != "" })
		r.want(h, "netboot", "")

		hasOS.Store(bootsOS)
		r.do(fleet.RetryBootloader{MachineID: h.id, Since: time.Now()})
		problem := ""
		if bootsOS {
			problem = fleet.ProblemNetboot
		}
		r.want(h, want, problem)
	}
}
