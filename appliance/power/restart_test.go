package power

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestAMachineRunsUntilItIsNearlyItsTurn(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(*Controller) {})
	hosts := []*host{r.add("redfish", true), r.add("redfish", true), r.add("redfish", true)}
	r.setGap(time.Minute) // one place may have been given out already
	for _, h := range hosts {
		r.cycle(h)
	}
	r.Until("two machines wait, untouched", func() bool {
		waiting := 0
		for _, h := range hosts {
			if request := r.machine(h).Power.Request; request != nil && request.Queued && h.history() == "" {
				waiting++
			}
		}
		return waiting >= 2
	})
}

func TestARestartThatIsCalledOffBringsTheMachineBack(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(*Controller) {})
	h := r.add("redfish", true)
	r.setSoftOff(time.Minute)
	r.do(fleet.LeaveAgent{SessionHash: r.machine(h).SessionHash})
	r.do(fleet.AskBoot{ID: "b1", MachineID: h.id, Profile: "rescue", Token: "t", Restart: true, Power: fleet.ChangeRestart})
	r.Until("its system is told to shut down", func() bool { return h.history() == "button" })
	r.do(fleet.CancelBoot{MachineID: h.id})
	r.check(h.set(false, "halted"))
	r.Until("it runs again", func() bool { return h.IsOn() && r.machine(h).Power.Request == nil })
	if p := r.machine(h).Power; p.Failed() != nil || p.OwesStart() {
		t.Errorf("after %q the power is %+v", h.history(), p)
	}
}

func (r *rig) setSoftOff(limit time.Duration) {
	policy := consensustest.OneWord()
	policy.Power = &fleet.PowerPolicy{SoftOff: limit}
	r.do(policy)
}

// The BMC is asked about its jobs right before the shutdown, so this is found only at the machine's turn.
func TestAFirmwareJobKeepsAMachineRunning(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(*Controller) {})
	h := r.add("redfish", true, "firmware-job")
	r.cycle(h)
	r.want(h, "", "busy")
}

func TestASystemThatMayHaveStartedAfterTheAgentIsLeftRunning(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(*Controller) {}) // its agents were last heard from long ago
	h := r.add("redfish", true)
	r.do(fleet.LeaveAgent{SessionHash: r.machine(h).SessionHash})
	r.do(fleet.AskBoot{ID: "b1", MachineID: h.id, Profile: "rescue", Token: "t", Restart: true, Power: fleet.ChangeRestart})
	const restart = "button off netboot"
	r.want(h, restart, "")
	consensustest.Server(r.count, r.do)
	r.do(fleet.LeaveAgent{SessionHash: r.machine(h).SessionHash})
	r.want(h, restart, fleet.ProblemTimeout)
}
