package presence

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// startTime is how long a node that has just started may be unable to send probes.
const startTime = 5 * time.Second

// RolloutProber finds out whether the machines that a rollout counts on are up at this moment.
type RolloutProber struct {
	Witness *Witness
	// Asked is as in Watcher.
	Asked   func(mac string, since time.Time) (firmware, system bool)
	Now     func() time.Time // the cluster's time
	Started time.Time        // when this node started, with a monotonic reading
}

// Silent probes the machines. The result, by machine ID, is false after an answer, and true if one is missing. It
// leaves out the machines that need not answer.
func (p *RolloutProber) Silent(ctx context.Context, machines []*fleet.Machine) map[string]bool {
	var questions []question
	for _, m := range machines {
		questions = append(questions, question{MachineID: m.ID, ForRollout: true})
	}
	isStarting := time.Since(p.Started) < startTime
	found := p.Witness.ask(ctx, questions)
	topology := p.Witness.Topology.Get()
	silent := map[string]bool{}
	for _, m := range machines {
		switch f := found[m.ID]; {
		case f.Answered.IsValid():
			silent[m.ID] = p.isInFirmware(m)
		case f.Probed && (f.ByARP || fleet.IsProbed(m)): // any other OS may drop pings
			silent[m.ID] = true
		case !f.Probed && !f.NoProbe && (isStarting || fleet.IsProbed(m)): // its node is unreachable, or has no link
			_, addrs := p.Witness.locate(m.ID)
			if len(addrs) > 0 && hasNode(topology, addrs[0]) {
				silent[m.ID] = true
			}
		}
	}
	return silent
}

func hasNode(topology *relay.Topology, addr netip.Addr) bool {
	return slices.ContainsFunc(topology.Nodes, func(n *relay.Node) bool {
		return slices.ContainsFunc(n.Served, func(p netip.Prefix) bool { return p.Contains(addr) })
	})
}

// isInFirmware reports whether the machine's latest sign of life is a recent network boot. Its PXE client answers
// probes too.
func (p *RolloutProber) isInFirmware(m *fleet.Machine) bool {
	now := p.Now()
	since := now.Add(-2 * interval)
	if up := m.Installed.CameUp; up.After(since) && !up.After(now) {
		since = up
	}
	for ; !since.After(now); since = since.Add(time.Second) { // until only the later of the two is left
		firmware, system := usedDHCP(p.Asked, m, since)
		if !firmware || !system {
			return firmware
		}
	}
	return false
}
