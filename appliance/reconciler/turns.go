package reconciler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// askAgain is the pause after a webhook or a new system has not said yes.
const askAgain = 5 * time.Second

// siteGrace lets the nodes at a machine's site report a timeout, with its reason, before the leader does.
const siteGrace = 3 * askAgain

var errSiteSilent = errors.New("no node at the machine's site reported a result; run lpmos status to check whether the site is disconnected")

// question is a check on one machine whose result a rollout is waiting for.
type question struct {
	note     fleet.NoteTurn
	deadline time.Time
	put      func(context.Context) error

	probed *fleet.Machine // nil unless the question is a probe
	addr   netip.Addr     // that is probed; invalid for a host name
}

// questions returns those for this node. Only the leader drains. The nodes at a machine's site probe it, since
// the leader may have no route there, or another device at that address.
func (s *Steward) questions() (all []question) {
	leads := s.Cluster.Leads()
	s.Cluster.View(func(st *fleet.State) {
		for _, b := range st.Rolls() {
			for i, turn := range b.Roll.Turns {
				if st.AwaitsAnswer(b, i, s.Now()) && (leads || turn.Stage == fleet.TurnProbing) {
					all = append(all, s.questionAbout(st, b, i))
				}
			}
		}
	})
	if len(all) == 0 {
		return nil
	}
	return forThisSite(s.Topology.Get(), leads, all)
}

func forThisSite(topology *relay.Topology, leads bool, all []question) (own []question) {
	for _, q := range all {
		if q.probed == nil {
			if leads {
				own = append(own, q)
			}
			continue
		}
		role := topology.ProbeRole(q.probed, q.addr)
		if role != relay.SiteProbe {
			q.deadline = q.deadline.Add(siteGrace)
		}
		switch {
		case role == relay.NoProbe && !leads:
			continue
		case role == relay.NoProbe:
			q.put = func(context.Context) error { return errSiteSilent }
		case len(topology.Nodes) > 1:
			q.put = namingNode(topology.Own().Name, q.put)
		}
		own = append(own, q)
	}
	return own
}

func namingNode(name string, put func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := put(ctx); err != nil {
			return fmt.Errorf("%w (tried from node %s)", err, name)
		}
		return nil
	}
}

func (s *Steward) questionAbout(st *fleet.State, b *fleet.Batch, place int) question {
	item, turn := b.Items[place], b.Roll.Turns[place]
	m, t, hook := st.Machine(item.MachineID), st.Task(item.TaskID), st.Webhook(b.Roll.Drain)
	put := func(ctx context.Context) error {
		switch {
		case m == nil || t == nil:
			return errors.New("the machine or its task was deleted")
		case turn.Stage == fleet.TurnProbing && m.Monitoring.LostAddress != "" && addressOf(m, t) == "":
			return errors.New("another machine has taken its address")
		case turn.Stage == fleet.TurnProbing:
			return s.Probe(ctx, b.Roll.Ready, Target{Name: m.Name, Address: addressOf(m, t)})
		case hook == nil:
			return errors.New("the webhook was deleted")
		}
		return s.Drain(ctx, hook, &fleet.Change{Type: fleet.DrainEvent, At: turn.Since, By: b.By, Name: m.Name, MachineID: m.ID, TaskID: t.ID, BatchID: b.ID})
	}
	q := question{note: fleet.NoteTurn{BatchID: b.ID, Place: place, Stage: turn.Stage}, deadline: turn.Since.Add(b.Roll.Patience), put: put}
	if m != nil && t != nil && turn.Stage == fleet.TurnProbing {
		q.probed = m
		q.addr = probedAddress(b.Roll.Ready, m, t)
	}
	return q
}

// probedAddress returns the invalid address if the check names a host.
func probedAddress(ready string, m *fleet.Machine, t *fleet.Task) netip.Addr {
	check, err := types.ParseReady(ready, m.Name, addressOf(m, t))
	if err != nil {
		return netip.Addr{}
	}
	addr, _ := netip.ParseAddr(check.URL.Hostname())
	return addr
}

// addressOf is where the new system answers or has reported from or, if it does not report, where it should be.
// It is "" if another machine has taken that address.
func addressOf(m *fleet.Machine, t *fleet.Task) string {
	address := cmp.Or(fleet.ReportedIP(t), m.IP(), m.AgentIP)
	switch static := m.DefaultAddress6(t.Plan); {
	case static != "": // it may report from a temporary address
		address = static
	case m.DualStack: // the OS uses DHCPv4, and not the agent's address
		address = cmp.Or(fleet.ReportedIP(t), m.IP(), m.AddressOf(m.AgentMAC), m.AgentIP)
	}
	if m.Installed != nil && m.Installed.TaskID == t.ID {
		address = cmp.Or(m.Installed.Address, address)
	}
	if address == m.Monitoring.LostAddress {
		return ""
	}
	return address
}

func (s *Steward) ask(ctx context.Context, q question) {
	err := q.put(ctx)
	if err != nil && s.Now().Before(q.deadline) {
		_ = plain.Sleep(ctx, askAgain)
		return
	}
	if err != nil {
		q.note.Problem = err.Error()
	}
	if err == nil && q.note.Stage == fleet.TurnDraining && !s.refreshProof(ctx) { // a drain may have taken minutes
		_ = plain.Sleep(ctx, askAgain)
		return
	}
	s.proposeAll(ctx, []fleet.Body{q.note})
}
