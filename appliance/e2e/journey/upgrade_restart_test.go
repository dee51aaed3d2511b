//go:build system

package journey

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab/sim"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// restarted is a simulated machine with a BMC, which is installed again and again with a restart.
type restarted struct {
	*site
	mac     string
	ordered int // installs and erases
	test    selfTest
	writes  writeGate
	bmc     *bmcsim.BMC
	output  fleetOutput
}

// writeGate can hold a machine's install at its first write.
type writeGate struct {
	mu              sync.Mutex
	closed, holding bool
	arrivals        atomic.Int32 // installs that have come to their first write
}

func (g *writeGate) hold()    { g.set(true) }
func (g *writeGate) release() { g.set(false) }

func (g *writeGate) set(closed bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = closed
	g.holding = false
}

func (g *writeGate) isHolding() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.holding
}

// pass returns when the gate is open or ctx has ended.
func (g *writeGate) pass(ctx context.Context) {
	g.arrivals.Add(1)
	for {
		g.mu.Lock()
		closed := g.closed
		g.holding = closed
		g.mu.Unlock()
		if !closed || !pause(ctx, 50*time.Millisecond) {
			return
		}
	}
}

// selfTest is a machine whose firmware can be kept from booting, so that an approval in advance has to wait.
type selfTest struct {
	bmcsim.Host

	mu               sync.Mutex
	held             bool
	testing, netboot bool
	offs             int
}

func (t *selfTest) IsOn() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.testing || t.Host.IsOn()
}

func (t *selfTest) PowerOn(netboot bool) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.held {
		return t.Host.PowerOn(netboot)
	}
	t.testing, t.netboot = true, netboot
	return nil
}

func (t *selfTest) PowerOff() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.testing = false
	t.offs++
	return t.Host.PowerOff()
}

func (t *selfTest) powerOffs() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.offs
}

func (t *selfTest) isTesting() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.testing
}

func (t *selfTest) PressButton() error { return t.PowerOff() }

func (t *selfTest) hold() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.held = true
}

func (t *selfTest) release() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	boots := t.testing
	t.held, t.testing = false, false
	if !boots {
		return nil
	}
	return t.Host.PowerOn(t.netboot)
}

// newRestarted returns once the machine waits in the agent and the cluster knows its BMC.
func (s *site) newRestarted(number int, disks ...sim.Disk) *restarted {
	s.Helper()
	return s.newRestartedOf("", number, disks...)
}

// newRestartedOf is newRestarted with the BMC and BIOS settings of one of bmcsim.Vendors.
func (s *site) newRestartedOf(vendor string, number int, disks ...sim.Disk) *restarted {
	s.Helper()
	listener, err := net.Listen("tcp", "10.0.0.250:0")
	s.must(err)
	var running sync.WaitGroup
	s.Cleanup(running.Wait)
	macs := make(chan string, 1)
	m := &restarted{site: s}
	say := func(format string, args ...any) {
		_, _ = fmt.Fprintf(&m.output, format+"\n", args...)
		s.say(format, args...)
	}
	o := sim.Options{Device: "eth0", Dir: s.hosts[0].root + "/disks", First: 1000 + number, Machines: 1, Short: 64 << 10, Quick: true, Say: say,
		Disks: disks, BeforeWrite: func(string) { m.writes.pass(s.Context()) },
		AddBMC: func(ctx context.Context, _ int, _, mac string, config bmcsim.Config) error {
			config.User, config.Password, config.Vendor = "root", loopbackPassword, vendor
			m.test.Host, config.Host = config.Host, &m.test
			m.bmc = bmcsim.New(config)
			running.Go(func() { _ = m.bmc.ServeRedfish(ctx, listener) }) // until the test ends
			macs <- mac
			return nil
		}}
	running.Go(func() {
		defer close(macs)
		if _, err := sim.Run(s.Context(), o); err != nil {
			s.Errorf("the machine with a BMC: %v", err)
		}
	})
	m.mac = <-macs
	first := s.hosts[0]
	s.await("the machine with a BMC has reported", func(ctx context.Context) error {
		_, err := first.Plan(ctx, types.TaskRequest{TargetMAC: m.mac, OSType: "tiny"})
		if err == nil {
			_, err = first.try("lpmos machine show " + m.mac)
		}
		return err
	})
	first.run(fmt.Sprintf("echo '%s' | lpmos bmc-network add 10.0.0.0/24 --user root --password-file /dev/stdin; lpmos machine bmc %s redfish://%s",
		loopbackPassword, m.mac, listener.Addr()))
	return m
}

// newLabelled returns machines with a label, and with disks that are small enough to overwrite.
func (s *site) newLabelled(label string, first, count int) (machines []*restarted) {
	s.Helper()
	disks, err := sim.ParseDisks("ssd:99M")
	s.must(err)
	for i := range count {
		m := s.newRestarted(first+i, disks...)
		s.hosts[0].run("lpmos machine set " + m.mac + " --label " + label)
		machines = append(machines, m)
	}
	return machines
}

// tasks are the machine's tasks as a host sees them.
func (m *restarted) tasks(h *host) []types.Task {
	m.Helper()
	all, err := h.Tasks(m.Context(), client.TaskFilter{})
	m.must(err)
	return slices.DeleteFunc(all, func(t types.Task) bool { return t.TargetMAC != m.mac })
}

// awaitHeldWrite waits until an install has begun and stands at the machine's closed gate.
func (m *restarted) awaitHeldWrite() {
	m.Helper()
	m.await(m.mac+" is about to be written", func(context.Context) error {
		if !m.writes.isHolding() {
			return errors.New("no install has begun")
		}
		return nil
	})
}

// awaitUp waits until every node knows that an install has come up at its first attempt.
func (m *restarted) awaitUp(task string) {
	m.Helper()
	for _, h := range m.hosts {
		m.await(h.name+" knows that "+m.mac+" has come up", func(ctx context.Context) error {
			t, err := h.Task(ctx, task)
			if err == nil && (t.CameUp == nil || t.Generation != 1) {
				return fmt.Errorf("task %s is %s in generation %d: %v", t.ID, t.Status, t.Generation, t.Logs)
			}
			return err
		})
	}
}

// install approves the next install at a host, and does not wait for it.
func (m *restarted) install(h *host) {
	m.Helper()
	h.run("lpmos install " + m.mac + " --image tiny --restart --erase-data --confirm 1")
	m.ordered++
}

// erase approves an erase at a host, and does not wait for it.
func (m *restarted) erase(h *host) {
	m.Helper()
	h.run("lpmos machine erase " + m.mac + " --method quick --restart --confirm 1")
	m.ordered++
}

// approveInAdvance has a host approve work for the running system, and keeps the machine in its firmware
// until finish is called. Nobody approves again, so the work ends only if the approval has lasted.
func (m *restarted) approveInAdvance(h *host, work func(*host)) (finish func()) {
	m.Helper()
	m.test.hold()
	work(h)
	m.await("the approval waits in advance", func(ctx context.Context) error {
		all, err := h.Tasks(ctx, client.TaskFilter{})
		waits := func(t types.Task) bool { return t.TargetMAC == m.mac && t.InAdvance && t.Status == wire.StatusApproved }
		if err == nil && !slices.ContainsFunc(all, waits) {
			return errors.New("no such task is listed")
		}
		return err
	})
	return func() {
		m.Helper()
		m.must(m.test.release())
		m.awaitTasks()
	}
}

// awaitTasks waits until every node knows that each erase has ended, and that each install has come up.
func (m *restarted) awaitTasks() {
	m.Helper()
	for _, h := range m.hosts {
		m.await(h.name+" has every task with a restart", func(ctx context.Context) error {
			all, err := h.Tasks(ctx, client.TaskFilter{})
			if err != nil {
				return err
			}
			own := slices.DeleteFunc(all, func(t types.Task) bool { return t.TargetMAC != m.mac })
			for _, t := range own {
				if t.Status != wire.StatusCompleted || (t.Erase == "" && t.CameUp == nil) {
					return fmt.Errorf("task %s is %s, or has not come up: %v", t.ID, t.Status, t.Logs)
				}
			}
			if len(own) != m.ordered {
				return fmt.Errorf("it has %d of %d", len(own), m.ordered)
			}
			return nil
		})
	}
	m.say("all nodes have %d tasks with a restart", m.ordered)
}
