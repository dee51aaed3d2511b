package power

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func (r *rig) timeline(h *host) string {
	var lines []string
	for _, line := range r.machine(h).Power.Logs {
		lines = append(lines, line.Text)
	}
	return strings.Join(lines, "\n")
}

func (r *rig) off(h *host) { r.do(fleet.AskPower{MachineID: h.id, Action: fleet.PowerOff}) }

func TestPowerIsCutEarlyOnlyWithoutAShutdownAndThatIsSaid(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(*Controller) {})
	r.setSoftOff(30 * time.Minute)
	for _, h := range []*host{
		r.add("redfish", true, "no-shutdown"), r.add("ipmi", true, "no-shutdown"),
		r.add("redfish", true, "refuses-shutdown"), r.add("redfish", true, "refuses-shutdown", "reset-task"),
	} {
		r.off(h)
		r.want(h, "off", "")
		if got := r.timeline(h); !strings.Contains(got, "the BMC does not support graceful shutdown") || strings.Contains(got, "shutting down") {
			t.Errorf("the timeline is\n%s", got)
		}
	}
	forbidden := r.add("redfish", true, "shutdown-forbidden")
	r.off(forbidden)
	if p := r.want(forbidden, "", "refused"); !strings.Contains(p.Hint, "--hard") {
		t.Errorf("the hint is %q", p.Hint)
	}
}

func TestAShutdownThatFailsIsRepeated(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(*Controller) {})
	r.setSoftOff(30 * time.Minute)
	for _, h := range []*host{
		r.add("redfish", true, "shutdown-fails"), r.add("ipmi", true, "shutdown-fails"), r.add("redfish", true, "shutdown-fails", "reset-task"),
	} {
		r.off(h)
		r.Until("the button is pressed", func() bool { return h.history() != "" })
		r.check(h.set(false, "halted"))
		r.want(h, "button halted", "")
	}
}

func TestAShutdownThatNeverSucceedsIsWaitedOut(t *testing.T) {
	t.Parallel()
	const limit = 500 * time.Millisecond
	r := newRig(t, 1, func(*Controller) {})
	r.setSoftOff(limit)
	for _, c := range []struct{ protocol, faults, did, reason string }{
		{"redfish", "shutdown-keeps-failing", "off", "HTTP 500"},
		{"ipmi", "shutdown-keeps-failing", "off", "code FFh"},
		{"redfish", "button-only late-button", "button off", "HTTP 504"}, // one press only
		{"redfish", "", "button off", "accepted the shutdown, but the machine is still on"},
	} {
		h, start := r.add(c.protocol, true, strings.Fields(c.faults)...), time.Now()
		r.off(h)
		r.want(h, c.did, "")
		if took, got := time.Since(start), r.timeline(h); took < limit || !strings.Contains(got, c.reason) {
			t.Errorf("%+v: cut after %v, with the timeline\n%s", c, took, got)
		}
	}
}

func TestAStoppedMachineIsStartedDespitePassingErrors(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(*Controller) {})
	hosts := []*host{r.add("ipmi", true, "node-busy")}
	for _, faults := range []string{"on-conflict", "on-fails", "on-fails reset-monitor", "override-busy read-only-mode", "gpu-board", "busy-login"} {
		hosts = append(hosts, r.add("redfish", true, strings.Fields(faults)...))
	}
	for _, h := range hosts {
		r.cycle(h)
	}
	for _, h := range hosts {
		r.want(h, "button off netboot", "")
	}
}

func TestANewLoginForAStoppedMachineIsRepeatedUnlessThePasswordIsRefused(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind          bmc.Kind
		failures      int32
		did, problem  string
		fewest, limit int32 // logins
	}{
		{bmc.KindUnreachable, 3, "button off netboot", "", 4, 4},
		{bmc.KindBusy, 1000, "button off", "busy", 3, 100},
		{bmc.KindPassword, 3, "button off", "password", 1, 1},
	} {
		var cycled atomic.Pointer[host]
		var logins atomic.Int32
		isOff := func() bool { return cycled.Load() != nil && !cycled.Load().IsOn() }
		holdOnceOff := func(ctx context.Context) error {
			if isOff() {
				<-ctx.Done()
			}
			return ctx.Err()
		}
		r := newRig(t, 1, func(controller *Controller) {
			controller.waits.persist = 2 * time.Second
			controller.open = func(ctx context.Context, target bmc.Target) (bmc.Driver, error) {
				if !isOff() {
					d, err := bmc.Open(ctx, target)
					return stopping{d, holdOnceOff}, err
				}
				if logins.Add(1) <= c.failures {
					return nil, &bmc.Error{Kind: c.kind, Text: "no login", Hint: "Wait."}
				}
				return bmc.Open(ctx, target)
			}
		})
		h := r.add("redfish", true)
		cycled.Store(h)
		r.cycle(h)
		r.Until("it is off", isOff)
		r.do(fleet.PutBMC{MachineID: h.id}) // starts the work again, as a new leader would
		r.want(h, c.did, c.problem)
		if n := logins.Load(); n < c.fewest || n > c.limit {
			t.Errorf("%+v: %d logins", c, n)
		}
	}
}

func TestAFailedTaskGivesItsReason(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(*Controller) {})
	for _, fault := range []string{"reset-task", "reset-monitor"} {
		h := r.add("redfish", false, fault, "no-power")
		r.do(fleet.AskPower{MachineID: h.id, Action: fleet.PowerOn})
		if p := r.want(h, "", "refused"); !strings.Contains(p.Text, `"The power supplies give too little"`) {
			t.Errorf("%s: %q", fault, p.Text)
		}
	}
}

func TestHardOverrulesOnlyAnUpdateThatHasNotBegun(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(*Controller) {})
	for _, c := range []struct{ faults, kind, hard string }{
		{"staged-job paged", "busy", "off"},
		{"tasks-forbidden", "refused", "off"},
		{"staged-job firmware-job paged", "busy", ""},
	} {
		h := r.add("redfish", true, strings.Fields(c.faults)...)
		r.off(h)
		if p := r.want(h, "", c.kind); strings.Contains(p.Hint, "--hard") != (c.hard != "") || strings.Contains(r.timeline(h), "shutting down") {
			t.Errorf("%s: %+v after\n%s", c.faults, p, r.timeline(h))
		}
		r.do(fleet.AskPower{MachineID: h.id, Action: fleet.PowerOff, Hard: true})
		if c.hard != "" {
			c.kind = ""
		}
		r.want(h, c.hard, c.kind)
	}
	failing, without := r.add("redfish", true, "tasks-fail"), r.add("redfish", true, "no-tasks")
	r.do(fleet.AskPower{MachineID: failing.id, Action: fleet.PowerOff, Hard: true})
	r.off(without)
	r.want(failing, "", "busy")
	r.want(without, "button off", "")
}

func TestPowerOnWaitsForAMachineThatIsPoweringOff(t *testing.T) {
	t.Parallel()
	var readings atomic.Int32
	r := newRig(t, 1, func(c *Controller) {
		c.open = func(ctx context.Context, target bmc.Target) (bmc.Driver, error) {
			d, err := bmc.Open(ctx, target)
			return counting{d, &readings}, err
		}
	})
	h := r.add("redfish", true, "powering-off")
	before := readings.Load()
	r.do(fleet.AskPower{MachineID: h.id, Action: fleet.PowerOn})
	r.Until("it has looked twice", func() bool { return readings.Load() >= before+2 })
	r.check(h.set(false, "halted"))
	r.want(h, "halted disk", "")
}

// counting is a driver that counts its readings.
type counting struct {
	bmc.Driver
	readings *atomic.Int32
}

func (d counting) Status(ctx context.Context) (bmc.Status, error) {
	defer d.readings.Add(1)
	return d.Driver.Status(ctx)
}

func TestABareAddressGoesBackToRedfish(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(c *Controller) {
		c.open = func(ctx context.Context, target bmc.Target) (bmc.Driver, error) {
			if target.Protocol == bmc.IPMI {
				return nil, &bmc.Error{Kind: bmc.KindUnreachable, Text: "IPMI is off", Hint: "Wait."}
			}
			return bmc.Open(ctx, target)
		}
	})
	for scheme, kind := range map[string]string{"": "", "ipmi://": "unreachable"} {
		h := r.newHost("redfish", true)
		r.check(h.SetFaults("wrong-password"))
		r.do(fleet.PutBMC{MachineID: h.id, Address: new(strings.Replace(h.address, "redfish://", scheme, 1))})
		r.Until("the first contact has failed", func() bool { return r.machine(h).Power.Request == nil })
		r.check(h.SetFaults())
		r.do(fleet.NotePower{MachineID: h.id, Seq: r.machine(h).Power.Seq, Reading: fleet.PowerReading{State: fleet.PowerOn, Protocol: bmc.IPMI}})
		r.do(fleet.AskPower{MachineID: h.id, Action: fleet.PowerStatus})
		r.want(h, "", kind)
		if p := r.machine(h).Power; kind == "" && (p.Protocol != bmc.Redfish || p.Pin == "") {
			t.Errorf("the power is %+v", p)
		}
	}
}

func TestAnOverrideThatKeepsFailingIsGivenUp(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(c *Controller) { c.waits.persist = 100 * time.Millisecond })
	h := r.add("redfish", false, "override-fails")
	r.do(fleet.AskBoot{ID: "b1", Token: "t", MachineID: h.id, Profile: "rescue"})
	r.want(h, "", "refused")
	r.do(fleet.AskPower{MachineID: h.id, Action: fleet.PowerOn}) // the boot order may bring the network boot
	r.want(h, "disk", fleet.ProblemNetboot)
}
