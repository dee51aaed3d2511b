package operators

import (
	"context"
	"maps"
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/appliance/presence"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// rolloutLAN is the network on which a node probes the machines of a rollout.
type rolloutLAN struct {
	*world
	replies map[netip.Addr][]string // the MACs that have answered in this round
}

// probeHosts has to be called before the machines are installed, since their reports carry their addresses.
func (w *world) probeHosts() {
	l := &rolloutLAN{world: w, replies: map[netip.Addr][]string{}}
	w.probed = netip.MustParsePrefix("10.9.0.0/24")
	watcher := &presence.Watcher{Cluster: l, RollCall: l, ARP: l, Asked: w.asked,
		Networks: func() []presence.Network { return []presence.Network{{Prefix: w.probed}} }}
	w.controllers.Go(func() { _ = watcher.Run(w.ctx) })
}

// reportedAddress is where the OS reports from. It is "" if no node probes it.
func (h *host) reportedAddress() string {
	if !h.probed.IsValid() {
		return h.address()
	}
	return netip.AddrFrom4([4]byte{10, 9, 0, byte(1 + slices.Index(h.hosts, h))}).String()
}

func (l *rolloutLAN) View(f func(*fleet.State)) {
	if n := l.leader(); n != nil {
		n.View(f)
	}
}

func (l *rolloutLAN) Propose(ctx context.Context, body fleet.Body) (any, error) {
	return l.leader().Propose(ctx, body)
}

func (l *rolloutLAN) Track([]string)            {}
func (l *rolloutLAN) Hints(string) []netip.Addr { return nil }

// answersAt includes the agent and a rescue system, which have the lease of the OS.
func (h *host) answersAt(addr netip.Addr) bool {
	return h.reportedAddress() == addr.String() && slices.Contains([]stage{inSystem, inAgent, writing, inProfile}, h.stage)
}

func (l *rolloutLAN) Ask(addr netip.Addr) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, h := range l.hosts {
		if h.answersAt(addr) {
			l.replies[addr] = append(l.replies[addr], h.mac)
		}
	}
	return true
}

func (l *rolloutLAN) Answers() map[netip.Addr]bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	answers := map[netip.Addr]bool{}
	for addr := range l.replies {
		answers[addr] = true
	}
	clear(l.replies)
	return answers
}

func (l *rolloutLAN) Replies(_ string, addr netip.Addr) int { return len(l.Responders()[addr]) }

func (l *rolloutLAN) Responders() map[netip.Addr][]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.replies)
}
