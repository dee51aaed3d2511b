package power

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestABootRestartsOnlyWhatAPersonAllowed(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(c *Controller) {
		c.sessions = make(chan struct{}, 1) // one that is not given back stops the rest
		c.waits.override = 0                // as after a long queue
		c.Contact = func(string) time.Time { return time.Now() }
	})
	for _, protocol := range []string{"ipmi", "redfish"} {
		for _, c := range []struct {
			on, inAgent, restart bool
			want                 string
		}{
			{want: "netboot"},
			{on: true},
			{on: true, restart: true, want: "button off netboot"},
			{on: true, restart: true, inAgent: true},
		} {
			h := r.add(protocol, c.on)
			if !c.inAgent {
				r.do(fleet.LeaveAgent{SessionHash: r.machine(h).SessionHash})
			}
			r.do(fleet.AskBoot{ID: h.id, Token: h.id, MachineID: h.id, Profile: "rescue", Restart: c.restart})
			r.want(h, c.want, "")
			if c.inAgent {
				r.do(fleet.LeaveAgent{SessionHash: r.machine(h).SessionHash})
				r.want(h, "off netboot", "")
			}
			r.Until("it has logged out", func() bool { return h.State().Sessions == 0 })
		}
	}
}

func TestAnAgentThatLeftAtAnotherNodeIsRebootedOnceItsContactArrives(t *testing.T) {
	t.Parallel()
	const lateBy = 5 // lookups
	var lookups atomic.Int32
	r := newRig(t, 1, func(c *Controller) {
		c.waits.contact = time.Hour
		c.Contact = func(string) time.Time {
			if lookups.Add(1) <= lateBy {
				return time.Now().Add(-5 * time.Minute) // before its POST
			}
			return time.Now()
		}
	})
	h := r.add("redfish", true)
	r.do(fleet.AskBoot{ID: h.id, Token: h.id, MachineID: h.id, Profile: "rescue"})
	r.want(h, "", "")
	lookups.Store(0)
	r.do(fleet.LeaveAgent{SessionHash: r.machine(h).SessionHash})
	r.want(h, "off netboot", "")
}

func TestFaultsAreNamedWithoutWaitingForATurn(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(*Controller) {})
	first, queued := r.add("ipmi", false, "loses-override"), r.add("redfish", false)
	r.setGap(time.Minute)
	r.cycle(first)
	r.want(first, "disk", fleet.ProblemNetboot)
	r.cycle(queued)
	faulty := map[*host]string{
		r.add("ipmi", true, "wrong-password"):      "password",
		r.add("redfish", true, "new-certificate"):  "certificate",
		r.add("redfish", true, "ignores-override"): "override",
		r.add("ipmi", false, "ignores-override"):   "override",
		r.add("redfish", false, "no-redfish"):      "unreachable",
	}
	for h := range faulty {
		r.cycle(h)
	}
	for h, kind := range faulty {
		if p := r.want(h, "", kind); kind == "certificate" {
			r.do(fleet.PutBMC{MachineID: h.id, Pin: &p.Seen})
			r.want(h, "", "")
		}
	}
	if queued.IsOn() {
		t.Error("a machine was powered on before its turn")
	}
}

func TestPollsLogOnlyChangesAndLeaveARefusedPasswordAlone(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(c *Controller) { c.waits.poll = 10 * time.Millisecond })
	good, bad := r.add("redfish", true), r.add("redfish", true, "wrong-password")
	r.check(good.PowerOff())
	r.Until("both are noticed", func() bool { return r.machine(good).IsOff() && r.machine(bad).Power.Problem.Is(fleet.ProblemPassword) })
	was, wasBad, polls, tries := r.machine(good), r.machine(bad), good.State().Logins, bad.State().Logins
	r.Until("more polls", func() bool { return good.State().Logins > polls+3 })
	if r.machine(good) != was || r.machine(bad) != wasBad || bad.State().Logins != tries {
		t.Error("a poll without news was logged, or a refused password was tried again")
	}
	r.check(bad.SetFaults())
	r.do(fleet.AskPower{MachineID: bad.id, Action: fleet.PowerIdentify})
	if r.want(bad, "", ""); !bad.State().Light {
		t.Error("the light is off")
	}
}

func TestOnlyNamedNetworksAreDialled(t *testing.T) {
	t.Parallel()
	var controller *Controller
	r := newRig(t, 1, func(c *Controller) {
		controller = c
		c.lookup = func(context.Context, string, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr("::ffff:127.0.0.1")}, nil
		}
	})
	h, network := r.newHost("redfish", true), netip.MustParsePrefix("127.0.0.1/32")
	r.do(fleet.DeleteBMCNetwork{Network: network})
	for _, address := range []string{h.address, strings.Replace(h.address, "127.0.0.1", "bmc.test", 1)} {
		r.do(fleet.PutBMC{MachineID: h.id, Address: &address, User: new("admin"), Password: new(controller.Seal(password))})
		r.want(h, "", fleet.ProblemSetup)
		if _, err := controller.Console(t.Context(), h.id); bmc.KindOf(err) != fleet.ProblemSetup || h.State().Logins > 0 {
			t.Fatalf("%s: %v after %d logins", address, err, h.State().Logins)
		}
	}
	r.do(fleet.PutBMCNetwork{Network: network})
	r.Until("it is polled", func() bool { return r.machine(h).Power.State == fleet.PowerOn })
}

func TestTheBMCOfAnotherMachineIsNotSwitched(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(*Controller) {})
	h, other := r.newHost("ipmi", true), r.newHost("ipmi", true)
	r.do(fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: h.id, BMC: &other.address}}})
	r.cycle(h)
	if p := r.want(h, "", fleet.ProblemIdentity); !strings.Contains(p.Text, r.machine(other).Name) || p.Seen != "" {
		t.Errorf("the problem is %+v", p)
	}
	r.do(fleet.DeleteMachine{MachineID: other.id})
	r.cycle(h)
	r.do(fleet.PutBMC{MachineID: h.id, Pin: &r.want(h, "", fleet.ProblemIdentity).Seen})
	if r.want(h, "", ""); other.history() != "" {
		t.Errorf("the other machine got %q", other.history())
	}
	consensustest.Server(2, r.do) // the accepted identity turns out to be another machine's
	r.cycle(h)
	r.want(h, "", fleet.ProblemIdentity)
}

func TestWakeOnLANStaysOnServedNetworks(t *testing.T) {
	t.Parallel()
	card, err := net.ListenPacket("udp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = card.Close() }()
	sent := make(chan string, 8)
	r := newRig(t, 1, func(c *Controller) {
		c.waits.netboot = 0
		c.open = func(ctx context.Context, t bmc.Target) (bmc.Driver, error) {
			for i, to := range t.Broadcasts {
				sent <- fmt.Sprint(to, " for ", len(t.MACs), " cards")
				t.Broadcasts[i] = netip.MustParseAddr("127.0.0.1")
			}
			t.Dial = nil
			t.Port = card.LocalAddr().(*net.UDPAddr).Port
			return bmc.Open(ctx, t)
		}
	})
	h := r.newHost("ipmi", false)
	on := fleet.AskPower{MachineID: h.id, Action: fleet.PowerOn, Netboot: true}
	r.do(fleet.PutBMC{MachineID: h.id, Address: new(fleet.WakeOnLAN)})
	r.do(on)
	r.want(h, "", "unreachable")
	r.do(fleet.PutNode{Node: fleet.Node{ID: "n1", RegionID: "dc1", Level: fleet.Level, Networks: []string{"192.0.2.64/26"}}})
	r.do(on)
	if r.want(h, "", fleet.ProblemNetboot); len(sent) != 1 || <-sent != "192.0.2.127 for 2 cards" {
		t.Error("want one packet per card, to the network's broadcast address")
	}
}

// stopping is a driver that calls pass before and after each change.
type stopping struct {
	bmc.Driver
	pass func(context.Context) error
}

func (d stopping) around(ctx context.Context, change func() error) error {
	if err := d.pass(ctx); err != nil {
		return err
	}
	return errors.Join(change(), d.pass(ctx))
}

func (d stopping) Power(ctx context.Context, a bmc.Action) error {
	return d.around(ctx, func() error { return d.Driver.Power(ctx, a) })
}

func (d stopping) NetbootOnce(ctx context.Context, mode bmc.BootMode) error {
	return d.around(ctx, func() error { return d.Driver.NetbootOnce(ctx, mode) })
}

func TestALeaderLostAtAnyStepCyclesNoMachineTwice(t *testing.T) {
	t.Parallel()
	// Each machine holds the leader at another place: before or after the trial override, the soft
	// off, the hard off, the override and the power-on.
	const places = 10
	var countdowns sync.Map // by UUID
	var held atomic.Int32
	r := newRig(t, 3, func(c *Controller) {
		c.open = func(ctx context.Context, target bmc.Target) (bmc.Driver, error) {
			d, err := bmc.Open(ctx, target)
			return stopping{d, func(ctx context.Context) error {
				if left, _ := countdowns.Load(target.UUID); left.(*atomic.Int32).Add(-1) == 0 {
					held.Add(1)
					<-ctx.Done()
				}
				return ctx.Err()
			}}, err
		}
	})
	var hosts []*host
	for place := range places {
		h, left := r.add([]string{"ipmi", "redfish", "redfish"}[place%3], true), new(atomic.Int32)
		left.Store(int32(place + 1))
		countdowns.Store(r.machine(h).IDs.UUID, left)
		hosts = append(hosts, h)
		r.cycle(h)
	}
	r.Until("the leader is at every place", func() bool { return held.Load() == places })
	leader := r.Leader()
	r.node = r.Nodes[r.Others(leader)[0]]
	r.Isolate(leader)
	for place, h := range hosts {
		r.Until("the machine has netbooted", func() bool { return r.machine(h).Power.Netbooting() })
		// The successor cannot know whether the button was pressed, and presses it again.
		if got := strings.ReplaceAll(h.history(), "button button", "button"); got != "button off netboot" {
			t.Errorf("stopped at place %d, the machine got %q", place, h.history())
		}
	}
}

// nameless is a BMC that reports no identity.
type nameless struct{ bmc.Driver }

func (d nameless) Status(ctx context.Context) (bmc.Status, error) {
	status, err := d.Driver.Status(ctx)
	status.UUID, status.Serials = "", nil
	return status, err
}

func TestAnAddressEnteredTwiceSwitchesNothingOff(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(c *Controller) {
		c.open = func(ctx context.Context, target bmc.Target) (bmc.Driver, error) {
			d, err := bmc.Open(ctx, target)
			return nameless{d}, err
		}
	})
	h, other := r.newHost("ipmi", true), r.add("ipmi", true)
	r.do(fleet.PutBMC{MachineID: h.id, Address: &other.address})
	r.do(fleet.AskPower{MachineID: h.id, Action: fleet.PowerOff})
	r.want(h, "", fleet.ProblemIdentity)
	r.want(other, "", "")
}

func TestAShutdownIsNotResumedAfterALongBreak(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(c *Controller) {
		c.waits.change = -time.Second // every break is long
		c.open = func(ctx context.Context, target bmc.Target) (bmc.Driver, error) {
			d, err := bmc.Open(ctx, target)
			return stopping{d, func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }}, err
		}
	})
	h := r.add("ipmi", true)
	r.do(fleet.AskPower{MachineID: h.id, Action: fleet.PowerOff})
	r.Until("it is shutting down", func() bool { return r.machine(h).Power.Request.Step == fleet.PowerShutDown })
	r.do(fleet.PutBMC{MachineID: h.id}) // starts the work again, as a new leader would
	r.want(h, "", fleet.ProblemTimeout)
}

func TestEachViewerOfAConsoleDoesNotRepeatARefusedLogin(t *testing.T) {
	t.Parallel()
	var controller *Controller
	r := newRig(t, 1, func(c *Controller) { controller = c })
	h := r.add("redfish", true, "wrong-password")
	before := h.State().Logins
	for range 3 {
		if _, err := controller.Console(t.Context(), h.id); bmc.KindOf(err) != bmc.KindPassword {
			t.Fatal(err)
		}
	}
	if tries := h.State().Logins - before; tries != 1 {
		t.Errorf("the password was tried %d times", tries)
	}
}
