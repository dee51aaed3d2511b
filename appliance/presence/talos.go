package presence

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

const (
	knockEvery = 5 * time.Second
	knockTime  = 2 * time.Second
	knocking   = 64 // machines at once
	// freshFor is how long after its install a system is tried in every round, and, if it has no address of
	// its own, at the one that the agent had. Later, that lease may have passed to another machine.
	freshFor    = time.Hour
	staleRounds = 12
)

// TalosWatcher reports the first boot of Talos, which cannot do so itself, once its API port answers.
type TalosWatcher struct {
	Cluster interface {
		View(func(*fleet.State))
		Propose(context.Context, fleet.Body) (any, error)
	}
	// Networks are as in Watcher. A machine is watched by the node that watches where it was installed.
	Networks func() []Network
	Topology relay.Source
	Dial     func(ctx context.Context, network, address string) (net.Conn, error)
}

// awaited is a system that has not been seen yet.
type awaited struct {
	token string
	addrs []netip.Addr
}

// Run watches until ctx ends.
func (w *TalosWatcher) Run(ctx context.Context) error {
	for round := 0; ; round++ {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(knockEvery):
		}
		w.round(ctx, time.Now(), round%staleRounds == 0)
	}
}

func (w *TalosWatcher) round(ctx context.Context, now time.Time, withStale bool) {
	var group errgroup.Group
	group.SetLimit(knocking)
	for _, system := range w.list(now, withStale) {
		group.Go(func() error {
			if at := slices.IndexFunc(system.addrs, func(a netip.Addr) bool { return w.answers(ctx, a) }); at >= 0 {
				// If this fails, the next round finds the same.
				_, _ = w.Cluster.Propose(ctx, fleet.ReportUp{PhoneToken: system.token, IP: system.addrs[at].String()})
			}
			return nil
		})
	}
	_ = group.Wait()
}

func (w *TalosWatcher) list(now time.Time, withStale bool) (systems []awaited) {
	networks := w.Networks()
	topology := w.Topology.Get()
	w.Cluster.View(func(st *fleet.State) {
		for _, m := range st.Machines() {
			t := st.AwaitedTalos(m)
			if t == nil {
				continue
			}
			installedAt, _ := netip.ParseAddr(m.AgentIP)
			if !slices.ContainsFunc(networks, func(n Network) bool { return n.Prefix.Contains(installedAt) }) {
				continue
			}
			if !topology.MayProbe(m, installedAt) {
				continue
			}
			addrs := addresses(m, nil)
			if planned, err := netip.ParseAddr(m.IP()); err == nil && !slices.Contains(addrs, planned) {
				addrs = append(addrs, planned)
			}
			if m.HasOnlyIPv6() { // another host may have its old lease now
				addrs = distinct(append(planner.AddressesOf(t.Plan, nil, m.AgentMAC).Static, installedAt))
			}
			fresh := now.Sub(t.FinishedAt) < freshFor
			if fresh && len(addrs) == 0 {
				addrs = append(addrs, installedAt)
			}
			if observed, err := netip.ParseAddr(m.Installed.Address); err == nil {
				addrs = distinct(append([]netip.Addr{observed}, addrs...))
			}
			if fresh || withStale {
				systems = append(systems, awaited{t.PhoneToken, addrs})
			}
		}
	})
	return systems
}

func (w *TalosWatcher) answers(ctx context.Context, addr netip.Addr) bool {
	ctx, cancel := context.WithTimeout(ctx, knockTime)
	defer cancel()
	conn, err := w.Dial(ctx, "tcp", netip.AddrPortFrom(addr, planning.TalosPort).String())
	if err != nil {
		return false
	}
	_ = conn.Close()
	return true
}
