package presence

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// FastBootWatcher looks for signs of life from machines that have been silent since a fast boot. The node on the
// machine's network does this, because other nodes could not distinguish a hang from a broken link to the machine. The
// fleet's rules decide what to do about each finding.
type FastBootWatcher struct {
	Cluster interface {
		Leads() bool
		View(func(*fleet.State))
		Propose(context.Context, fleet.Body) (any, error)
	}
	// Quorum reports whether this node can reach a quorum of the cluster.
	Quorum func() bool
	// Networks are as in Watcher. A machine on a network that no node serves is watched by one node of its site,
	// or else by the leader.
	Networks func() []Network
	Topology relay.Source
	// Contact and Asked are as in power.Config.
	Contact func(machineID string) time.Time
	Asked   func(mac string, since time.Time) (firmware, system bool)
	// Reach reports whether an address answers before ctx ends.
	Reach func(ctx context.Context, addr netip.Addr) (asked, answered bool)

	started   time.Time // this node has no observations from before this time
	listening time.Time // this node has had quorum continuously since this time
}

// unheard is a machine that this node watches.
type unheard struct {
	*fleet.Machine
	network Network // the zero value if no node serves it
}

// Run watches until ctx ends.
func (w *FastBootWatcher) Run(ctx context.Context) error {
	w.started, w.listening = time.Now(), time.Now()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(knockEvery):
		}
		w.round(ctx)
	}
}

func (w *FastBootWatcher) round(ctx context.Context) {
	if !w.Quorum() {
		w.listening = time.Now()
		return
	}
	var group errgroup.Group
	group.SetLimit(knocking)
	for _, m := range w.list() {
		group.Go(func() error {
			found := w.find(ctx, m)
			if found != "" { // if this fails, the next round finds the same
				_, _ = w.Cluster.Propose(ctx, fleet.NoteFastBoot{MachineID: m.ID, TaskID: m.Installed.TaskID, Found: found})
			}
			return nil
		})
	}
	_ = group.Wait()
}

func (w *FastBootWatcher) list() (machines []unheard) {
	var all []*fleet.Machine
	var nodes []*fleet.Node
	w.Cluster.View(func(st *fleet.State) { all, nodes = st.UnheardMachines(), st.Nodes() })
	if len(all) == 0 {
		return nil
	}
	networks := w.Networks()
	topology := w.Topology.Get()
	for _, m := range all {
		installedAt, _ := netip.ParseAddr(m.AgentIP)
		i := slices.IndexFunc(networks, func(n Network) bool { return n.Prefix.Contains(installedAt) })
		if i >= 0 && topology.MayProbe(m, installedAt) {
			machines = append(machines, unheard{m, networks[i]})
		} else if i < 0 && !isServed(installedAt, nodes) && topology.Watches(m, installedAt, w.Cluster.Leads()) {
			machines = append(machines, unheard{Machine: m})
		}
	}
	return machines
}

func isServed(addr netip.Addr, nodes []*fleet.Node) bool {
	for _, n := range nodes {
		for _, network := range slices.Concat(n.Networks, n.Networks6) {
			prefix, _ := netip.ParsePrefix(network) // the zero prefix contains nothing
			if prefix.Contains(addr) {
				return true
			}
		}
	}
	return false
}

// find returns what there is to say about a machine, or "".
func (w *FastBootWatcher) find(ctx context.Context, m unheard) fleet.Finding {
	// The agent may stay to serve its neighbours, and its use of the network is not the system's.
	since := latest(m.Installed.At, w.Contact(m.ID))
	hasLeft := !m.FastBoot().LeftAt.IsZero()
	found := w.askedSince(m.Machine, since)
	if found != "" && !hasLeft {
		return found
	}
	// The timeout restarts if this node was unable to listen, or to record what it received.
	due := latest(m.SilentAt(), latest(since, w.listening).Add(planning.FastBootSilence))
	switch {
	case time.Now().Before(due):
		return ""
	case hasLeft:
		return fleet.FoundDoubt
	}
	found = w.knock(ctx, m)
	if found == fleet.FoundSilence && !m.TakesSilence(time.Now()) {
		return ""
	}
	return found
}

func (w *FastBootWatcher) askedSince(m *fleet.Machine, since time.Time) (found fleet.Finding) {
	for _, mac := range m.IDs.MACs {
		firmware, system := w.Asked(mac, since)
		if firmware {
			return fleet.FoundFirmware
		}
		if system {
			found = fleet.FoundSystem
		}
	}
	return found
}

// knock asks at each address that the system may have, of a machine whose time is up. Silence counts only at an
// address where its plan puts it.
func (w *FastBootWatcher) knock(ctx context.Context, m unheard) fleet.Finding {
	installedAt, _ := netip.ParseAddr(m.AgentIP)
	recorded, _ := netip.ParseAddr(m.IP())
	planned := w.plannedAddresses(m.Machine, installedAt)
	others := slices.Concat(planned, addresses(m.Machine, nil), []netip.Addr{recorded})
	others = slices.DeleteFunc(others, func(a netip.Addr) bool { return a == installedAt || !a.IsValid() })
	slices.SortFunc(others, netip.Addr.Compare)
	isSilent := false
	for _, addr := range append(slices.Compact(others), installedAt) {
		asked, answered := w.reach(ctx, addr)
		switch {
		case answered && addr == installedAt: // it may be the agent's kernel that answers
			return fleet.FoundDoubt
		case answered:
			return fleet.FoundSystem
		case asked && slices.Contains(planned, addr):
			isSilent = true
		}
	}
	// What the system sent while this node was down is lost, and only ARP can make up for that.
	mayHaveMissed := w.started.After(m.Installed.At) && m.network.Pinged
	if !isSilent || mayHaveMissed {
		return fleet.FoundDoubt
	}
	return fleet.FoundSilence
}

// plannedAddresses returns none if the task has been deleted.
func (w *FastBootWatcher) plannedAddresses(m *fleet.Machine, installedAt netip.Addr) []netip.Addr {
	var t *fleet.Task
	w.Cluster.View(func(st *fleet.State) { t = st.Task(m.Installed.TaskID) })
	if t == nil || t.Plan == nil {
		return nil
	}
	at := planner.AddressesOf(t.Plan, m.Inventory.NICs, m.AgentMAC)
	if at.AsAgent && !installedAt.Is6() { // DHCPv4 does not give it the agent's IPv6 address
		return append(at.Static, installedAt)
	}
	return at.Static
}

func (w *FastBootWatcher) reach(ctx context.Context, addr netip.Addr) (asked, answered bool) {
	ctx, cancel := context.WithTimeout(ctx, knockTime)
	defer cancel()
	return w.Reach(ctx, addr)
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
