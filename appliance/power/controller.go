// Package power carries out the fleet's power requests and polls BMCs while its node leads. The rules
// are in package fleet, and the protocols in package bmc.
package power

import (
	"context"
	"errors"
	"hash/crc32"
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"
	"golang.org/x/time/rate"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus/fleet"
)

const (
	maxPolls = 32 // BMCs that are polled at once
	// maxSessions is high, so that the last machine of a batch reports a problem as early as the first.
	maxSessions = 1024
	// maxStorageReads leaves most sessions to power requests, however many readings users ask for.
	maxStorageReads = 128
)

// Cluster is what a Controller needs of the consensus node.
type Cluster interface {
	ID() string
	Leads() bool
	View(f func(*fleet.State))
	Propose(ctx context.Context, body fleet.Body) (any, error)
}

// Config is what a Controller needs from its node.
type Config struct {
	Cluster Cluster
	Secret  trust.Secret
	Log     *slog.Logger
	// Contact returns when a machine's agent was last heard from.
	Contact func(machineID string) time.Time
	// Asked reports whether firmware, or an operating system, has used DHCP with a MAC since a time.
	Asked func(mac string, since time.Time) (firmware, system bool)
	// Booting, if set, is called before a BMC powers a machine on. Crowded, if set, is called when a BMC
	// has no free session, so that a console can give up its own. Neither may block.
	Booting, Crowded func(machineID string)
	// Now is the cluster's time. If nil, this node's clock is used.
	Now func() time.Time
	// Hold, if set, reports whether a machine's request has to wait before it begins.
	Hold func(*fleet.Machine) bool
	// Leased, if set, lists the addresses that this node has leased. A search for BMCs begins with them.
	Leased func() []netip.Addr
	// Medium returns the URL at which the BMC with that address finds a medium for its machine.
	Medium func(ctx context.Context, machineID string, bmc netip.Addr) (url string, err error)
	// Relay chooses the node that contacts each BMC. Without it, this node contacts all.
	Relay *relay.Router
	// InEmergency, if set, reports whether a node has yet to record an emergency action on the machine.
	InEmergency func(machineID string) bool
}

// Controller switches machines.
type Controller struct {
	Config
	waits  waits
	open   func(context.Context, bmc.Target) (bmc.Driver, error)
	lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)
	queues sync.Map // queueKey → chan struct{}, which is full while that BMC has a session

	bootURLs func() []string                   // of the nodes that are up
	isStale  func(netip.AddrPort, uint32) bool // as in bmc.Target; nil except for emergency access

	sessions chan struct{} // one per open session
	refusals sync.Map      // machine ID → refusal
	// refusedSubstitutes keeps a password from being repeated at a device that may not be the machine's BMC.
	refusedSubstitutes sync.Map // machine ID → Power.Seq

	storageReads singleflight.Group // by machine ID
	storageSlots chan struct{}      // one per reading that a user has asked for
	// waitingRequests lets a reading of drives yield to the power request of another machine with the same BMC.
	waitingRequests sync.Map // *job → the queue that it waits for

	// missedPolls has the IDs of machines whose BMC was not polled, because the node's link was down.
	missedPolls sync.Map

	pace      *rate.Limiter                                            // of probes
	pinAt     func(context.Context, bmc.Dialer, netip.AddrPort) string // nil if BMCs are not followed
	refusedAt sync.Map                                                 // siteAddr → when a BMC was sought there, and the login refused
}

// waits are the controller's times.
type waits struct {
	scan     time.Duration // between looks at the fleet
	poll     time.Duration // between polls of an idle BMC
	storage  time.Duration // between readings of the drives
	status   time.Duration // between readings while the power changes
	change   time.Duration // for the power to change
	persist  time.Duration // for errors to pass, once a request has begun to switch
	invited  time.Duration // before that, for a BMC that says when to come back
	override time.Duration // until a boot override is set again; IPMI drops it after a minute
	trial    time.Duration // for an override while the machine is still on
	agent    time.Duration // for a waiting agent to show that it is there; it asks every 25 s
	contact  time.Duration // for another node to pass on an agent's contact; it does so every 2 s
	netboot  time.Duration // large servers test their memory for many minutes
	medium   time.Duration // the same, and a BMC may read 50 kB a second
	biosJob  time.Duration // for a BIOS job that delays a reboot
	job      time.Duration // between steps of a BMC job, at most
	search   time.Duration // between two searches of a network for missing BMCs, at least

	firstStorage time.Duration // from the first contact to the poll that reads the drives
}

// New returns a controller, which acts once it is Run.
func New(cfg Config) *Controller {
	if cfg.Relay == nil {
		cfg.Relay = relay.Direct(cfg.Cluster)
	}
	c := &Controller{Config: cfg, open: bmc.Open, lookup: cfg.Relay.LookupHere, sessions: make(chan struct{}, maxSessions),
		pace: rate.NewLimiter(ProbesPerSecond, 1), pinAt: bmc.PinAt, storageSlots: make(chan struct{}, maxStorageReads),
		waits: waits{scan: 200 * time.Millisecond, poll: 2 * time.Minute, status: 2 * time.Second, change: 2 * time.Minute, job: 15 * time.Second,
			persist: 2 * time.Minute, invited: time.Minute, search: time.Minute, biosJob: 30 * time.Minute, storage: time.Hour,
			override: 20 * time.Second, trial: 15 * time.Second, agent: 40 * time.Second, contact: 10 * time.Second,
			netboot: 15 * time.Minute, medium: 40 * time.Minute}}
	c.bootURLs = c.liveBootURLs
	return c
}

// Simulated returns a controller for machines that exist only in memory. It opens every driver through open,
// sends nothing to a network, and looks at the fleet once per scan.
func Simulated(cfg Config, open func(context.Context, bmc.Target) (bmc.Driver, error), scan time.Duration) *Controller {
	c := New(cfg)
	c.open, c.waits.scan = open, scan
	c.pinAt = nil
	c.lookup = func(context.Context, string, string) ([]netip.Addr, error) { return nil, errors.ErrUnsupported }
	return c
}

// Run works whenever this node leads, until ctx ends.
func (c *Controller) Run(ctx context.Context) error {
	for plain.Sleep(ctx, c.waits.scan) == nil {
		if term := c.term(); term != 0 {
			c.lead(ctx, term)
		}
	}
	return nil
}

// since is time.Since for a time from the state or from another node.
func (c *Controller) since(t time.Time) time.Duration { return c.now().Sub(t) }

func (c *Controller) now() time.Time {
	if c.Now == nil {
		return time.Now()
	}
	return c.Now()
}

// term returns the term in which this node leads, or 0.
func (c *Controller) term() uint64 {
	var leader fleet.Leader
	c.Cluster.View(func(s *fleet.State) { leader = s.Leader() })
	if leader.NodeID != c.Cluster.ID() || !c.Cluster.Leads() {
		return 0
	}
	return leader.Term
}

// worker is the goroutine that last worked on a machine.
type worker struct {
	seq      uint64
	cancel   context.CancelFunc // nil once it has ended
	nextPoll time.Time
	watch    jobWatch

	ticket       string          // the ID of the machine's ticket when it started
	cleanedDrive driveState      // passed from job to job
	storage      storageSchedule // likewise
}

// lead keeps at most one goroutine per machine at work, until the term ends.
func (c *Controller) lead(ctx context.Context, term uint64) {
	var group sync.WaitGroup
	defer group.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	places, turns := make(chan struct{}), make(chan struct{})
	group.Go(func() { c.giveTurns(ctx, places) })
	group.Go(func() { c.giveTurns(ctx, turns) })
	group.Go(func() { c.searchMissing(ctx) })

	var mu sync.Mutex // guards the workers and polls
	workers, polls := map[string]*worker{}, 0
	start := func(w *worker, m *fleet.Machine) {
		ctx, cancel := context.WithCancel(ctx)
		nextPoll := w.nextPoll
		w.seq, w.cancel, w.nextPoll = m.Power.Seq, cancel, time.Now().Add(c.waits.poll)
		j := &job{Controller: c, m: m, leads: term, places: places, turns: turns, cleanedDrive: w.cleanedDrive, storage: w.storage}
		w.ticket = driveStateOf(m).ticket
		work, weight := j.carryOut, 0
		switch {
		case m.Power.Request != nil:
		case w.watch.isDue(m, time.Now()):
			work, w.nextPoll = j.followJob, nextPoll
		default:
			work, weight = j.poll, 1
		}
		j.watch = w.watch
		polls += weight
		group.Go(func() {
			work(ctx)
			cancel()
			mu.Lock()
			defer mu.Unlock()
			w.cancel, polls = nil, polls-weight
			w.cleanedDrive, w.storage, w.watch = j.cleanedDrive, j.storage, j.watch
			if r := m.Power.Request; r != nil && r.Action == fleet.PowerStatus && j.awaitsFirstStorage() {
				w.nextPoll = time.Now().Add(min(c.waits.firstStorage, c.waits.poll))
			}
		})
	}
	for plain.Sleep(ctx, c.waits.scan) == nil && c.term() == term {
		mu.Lock()
		now := time.Now()
		for _, m := range c.stopOutdated(workers) {
			w := workers[m.ID]
			if w == nil { // spread out, so that a new leader does not poll every BMC at once
				w = &worker{nextPoll: now.Add(placeIn(c.waits.poll, m)), ticket: driveStateOf(m).ticket}
				workers[m.ID] = w
			}
			if c.Hold != nil && c.Hold(m) {
				continue
			}
			if w.cancel != nil {
				continue
			}
			if m.Power.Request != nil || w.watch.isDue(m, now) || (polls < maxPolls && w.pollDue(m, now)) {
				start(w, m)
			}
		}
		mu.Unlock()
	}
}

// placeIn is the machine's place in a round of polls.
func placeIn(round time.Duration, m *fleet.Machine) time.Duration {
	const places = 1024
	return round / places * time.Duration(crc32.ChecksumIEEE([]byte(m.ID))%places)
}

// stopOutdated cancels the work that a command has overtaken, and returns the machines to look after.
func (c *Controller) stopOutdated(workers map[string]*worker) (machines []*fleet.Machine) {
	c.Cluster.View(func(s *fleet.State) {
		machines = s.SwitchedMachines()
		for id, w := range workers {
			switch m := s.Machine(id); {
			case w.cancel != nil && (m == nil || m.Power.Seq != w.seq):
				w.cancel()
			case m == nil:
				delete(workers, id)
			}
		}
	})
	return machines
}

func (w *worker) pollDue(m *fleet.Machine, now time.Time) bool {
	mayAnswer := m.Power.Problem == nil || m.Power.Problem.Is(fleet.ProblemUnreachable)
	untried := m.Power.State == "" && mayAnswer && m.Power.Seq != w.seq
	toEject := m.HasVirtualMedium() && m.Power.Seq != w.seq
	newTicket := m.Ticket != nil && m.Ticket.ID != w.ticket
	return m.HasBMC() && (untried || toEject || newTicket || now.After(w.nextPoll))
}

// giveTurns lets one machine at a time go on. It waits first, since the previous leader may just
// have started one.
func (c *Controller) giveTurns(ctx context.Context, turns chan<- struct{}) {
	for plain.Sleep(ctx, c.policy().Gap) == nil {
		select {
		case turns <- struct{}{}:
		case <-ctx.Done():
		}
	}
}

func (c *Controller) policy() (p fleet.PowerPolicy) {
	c.Cluster.View(func(s *fleet.State) { p = s.PowerPolicy() })
	return p
}
