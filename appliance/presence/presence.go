// Package presence notices installed systems that stop answering on the network, their return, and
// changes of their addresses.
package presence

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/view"
)

const (
	interval  = 30 * time.Second // between rounds
	misses    = 3                // rounds without an answer before a system counts as not seen
	perSecond = 100              // requests, most of which are broadcasts
)

// Watcher watches the systems that one node is responsible for.
type Watcher struct {
	Cluster interface {
		View(func(*fleet.State))
		Propose(context.Context, fleet.Body) (any, error)
	}
	RollCall interface {
		Ask(netip.Addr) (sent bool)
		Answers() map[netip.Addr]bool
	}
	// ARP tells the machines' own replies to RollCall from those of other hosts. Without it, no address is followed.
	ARP ARP
	// Networks returns those that this node watches now. Only one node watches each, or two with
	// different views would keep contradicting each other.
	Networks func() []Network
	// Topology keeps this node from watching the machines of another site with the same subnet.
	Topology relay.Source
	// Witness, if set, checks the silence of a system before it counts. It needs HasAnswered, which is that of RollCall.
	Witness     *Witness
	HasAnswered func(netip.Addr) bool
	// Asked, if set, reports whether firmware, or an OS, has used DHCP with a MAC since a time.
	Asked func(mac string, since time.Time) (firmware, system bool)
	// Quorum, if set, reports whether this node's state is current.
	Quorum func() bool

	mayBeStale bool               // the state, when the round began
	systems    map[string]*system // by task
}

// Network is a watched network.
type Network struct {
	Prefix  netip.Prefix
	Pinged  bool // so silence may only mean a firewall
	NoProbe bool
}

type system struct {
	machine  *fleet.Machine
	addrs    []netip.Addr
	reliable bool // silence means that it is gone
	// needsOwnMAC says that the machine's own MAC has confirmed the address, so that another's reply is no answer.
	needsOwnMAC bool
	wasProbed   bool       // in this round, by any node
	witnessedAt netip.Addr // where it has answered the Witness in this round
	hasOwnReply bool       // in this round
	isDisplaced bool       // another machine has replied at its lost address in this round
	missed      int
	seen        time.Time // its last answer, or else when watching began
}

// Run watches until ctx ends.
func (w *Watcher) Run(ctx context.Context) error {
	limit := rate.NewLimiter(perSecond, 1)
	for {
		w.mayBeStale = w.Quorum != nil && !w.Quorum()
		w.list()
		w.trackMACs()
		began := time.Now()
		for _, s := range w.systems {
			s.wasProbed, s.witnessedAt = false, netip.Addr{}
			for _, addr := range s.addrs {
				s.wasProbed = limit.Wait(ctx) == nil && w.RollCall.Ask(addr) || s.wasProbed
			}
		}
		roundOver := time.After(interval)
		if w.ARP != nil {
			w.follow(ctx, limit)
		}
		w.checkSilent(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-roundOver:
		}
		w.countOwnReplies() // before Answers forgets them
		w.propose(ctx, w.judge(w.RollCall.Answers(), began))
	}
}

// checkSilent has the systems that have not answered probed again, and forgets those that no node can probe.
func (w *Watcher) checkSilent(ctx context.Context) {
	if w.Witness != nil {
		var questions []question
		for _, s := range w.systems {
			m := s.machine
			unseen := !m.UnseenSince().IsZero()
			mayDropPings := s.wasProbed && !s.reliable && !unseen
			if !w.hasAnswered(s) && !mayDropPings && (!unseen || !m.IsOff()) {
				questions = append(questions, question{MachineID: m.ID, Once: unseen})
			}
		}
		found := w.Witness.ask(ctx, questions)
		for _, s := range w.systems {
			if f, ok := found[s.machine.ID]; ok {
				s.wasProbed, s.witnessedAt = f.Probed, f.Answered
			}
		}
	}
	maps.DeleteFunc(w.systems, func(_ string, s *system) bool { return !s.wasProbed })
}

func (w *Watcher) hasAnswered(s *system) bool {
	return slices.ContainsFunc(s.addrs, func(a netip.Addr) bool {
		if s.needsOwnMAC {
			return w.replies(s.machine, a) > 0
		}
		return w.HasAnswered(a)
	})
}

func (w *Watcher) propose(ctx context.Context, all []fleet.Presence) {
	for changes := range slices.Chunk(all, 500) {
		_, _ = w.Cluster.Propose(ctx, fleet.NotePresence{Systems: changes}) // the next round finds the same difference
	}
}

// list brings the set of systems up to date.
func (w *Watcher) list() {
	networks, before := w.Networks(), w.systems
	topology := w.Topology.Get()
	w.systems = map[string]*system{}
	w.Cluster.View(func(st *fleet.State) {
		for _, m := range st.Machines() {
			addrs := probedAddresses(st, m)
			network, ok := networkToProbe(networks, topology, m, addrs)
			if !ok {
				continue
			}
			s := before[m.Installed.TaskID]
			if s == nil {
				s = &system{seen: time.Now(), reliable: !network.Pinged}
			}
			s.machine, s.addrs = m, addrs
			s.reliable = s.reliable || hasAnsweredEcho(m)
			s.needsOwnMAC = needsOwnMAC(m) && w.ARP != nil && reachesByARP(networks, addrs[0])
			w.systems[m.Installed.TaskID] = s
		}
	})
}

// probedAddresses lists where a machine's OS is probed, the most likely address first.
func probedAddresses(st *fleet.State, m *fleet.Machine) []netip.Addr {
	if !m.RunsSystem() || m.Installed.Relayed != "" { // a relayed machine's address may be another host's here
		return nil
	}
	if observed, err := netip.ParseAddr(m.Installed.Address); err == nil {
		return distinct(append([]netip.Addr{observed}, addresses(m, nil)...)) // its first lease may be another host's now
	}
	install := st.Task(m.Installed.TaskID)
	if reported, _ := netip.ParseAddr(fleet.ReportedIP(install)); reported.Is6() {
		return lastingAddresses6(m, install, reported)
	}
	return addresses(m, install)
}

// networkToProbe returns the network of a machine's probedAddresses, if this node may probe it there.
func networkToProbe(networks []Network, topology *relay.Topology, m *fleet.Machine, addrs []netip.Addr) (Network, bool) {
	i := slices.IndexFunc(networks, func(n Network) bool { return len(addrs) > 0 && n.Prefix.Contains(addrs[0]) })
	if i < 0 || networks[i].NoProbe || !topology.MayProbe(m, addrs[0]) {
		return Network{}, false
	}
	return networks[i], true
}

func needsOwnMAC(m *fleet.Machine) bool {
	return (m.Installed.Address != "" && !m.Monitoring.AnyMAC) || m.Monitoring.LostAddress != ""
}

// addresses lists where a system came up, and then where DHCP may have moved it.
func addresses(m *fleet.Machine, t *fleet.Task) (addrs []netip.Addr) {
	add := func(text string) {
		if a, err := netip.ParseAddr(text); err == nil && !slices.Contains(addrs, a) {
			addrs = append(addrs, a)
		}
	}
	add(fleet.ReportedIP(t))
	for _, mac := range m.IDs.MACs {
		add(m.AddressOf(mac))
	}
	return addrs
}

func (w *Watcher) countOwnReplies() {
	for _, s := range w.systems {
		s.hasOwnReply = s.needsOwnMAC && slices.ContainsFunc(s.addrs, func(a netip.Addr) bool { return w.replies(s.machine, a) > 0 })
	}
	if w.ARP == nil {
		return
	}
	responders := w.ARP.Responders()
	w.Cluster.View(func(st *fleet.State) {
		for _, s := range w.systems {
			lost, _ := netip.ParseAddr(s.machine.Monitoring.LostAddress) // nobody replies at an invalid one
			s.isDisplaced = slices.ContainsFunc(responders[lost], func(mac string) bool { return st.MachineByMAC(mac) != nil })
		}
	})
}

// judge returns the systems about which the state is wrong.
func (w *Watcher) judge(answers map[netip.Addr]bool, asked time.Time) (changes []fleet.Presence) {
	for task, s := range w.systems {
		m := s.machine
		if s.witnessedAt.IsValid() {
			answers[s.witnessedAt], s.hasOwnReply = true, true
		}
		isAnswered := slices.ContainsFunc(s.addrs, func(a netip.Addr) bool { return answers[a] })
		byOtherMAC := isAnswered && s.needsOwnMAC && !s.hasOwnReply
		unseen := !m.UnseenSince().IsZero()
		isAwaited := unseen || awaitsAnswer(m)
		s.missed++
		mayBeFirmware := isAwaited || s.missed > 1
		if isAnswered && !byOtherMAC && (!mayBeFirmware || !w.mayBeNetbooting(m, asked)) {
			s.missed, s.seen, s.reliable = 0, asked, true
		}
		mayBeBridge := byOtherMAC && !s.isDisplaced
		answer := fleet.Presence{MachineID: m.ID, TaskID: task, BootedAt: m.Monitoring.BootedAt}
		switch {
		case s.missed == 0 && bootedFromDisk(m, answers):
			answer.PowerSeq = m.Power.Seq
			changes = append(changes, answer)
		case s.missed == 0 && isAwaited:
			changes = append(changes, answer)
		case s.missed >= misses && s.reliable && (!unseen || mayBeBridge != m.Monitoring.OtherMAC):
			changes = append(changes, fleet.Presence{MachineID: m.ID, TaskID: task, UnseenSince: s.seen.UTC(), OtherMAC: mayBeBridge})
		}
	}
	return changes
}

// awaitsAnswer reports whether an answer would end a boot or a downtime.
func awaitsAnswer(m *fleet.Machine) bool {
	w := m.Monitoring
	return !w.BootedAt.IsZero() || w.Down == fleet.DownOutage || (w.Down != "" && !m.IsOff())
}

// mayBeNetbooting reports whether an answer may have come from the PXE client or the agent. They have the same MAC,
// and often the same lease, as the OS.
func (w *Watcher) mayBeNetbooting(m *fleet.Machine, asked time.Time) bool {
	if w.mayBeStale && m.Monitoring.Down == fleet.DownOutage { // a network boot may have gone unrecorded
		return true
	}
	if w.Asked == nil {
		return false
	}
	since := asked.Add(-interval)
	// The doubt ends a few rounds before the boot's time is up, so that an OS that has been answering is not reported.
	loadsAgent := m.Netboots > 0 && view.IsBooting(m, asked.Add(misses*interval))
	if loadsAgent {
		since = m.Monitoring.BootedAt
	}
	firmware, system := usedDHCP(w.Asked, m, since)
	return !system && (firmware || loadsAgent)
}

// usedDHCP calls asked for all of a machine's MACs.
func usedDHCP(asked func(string, time.Time) (bool, bool), m *fleet.Machine, since time.Time) (firmware, system bool) {
	for _, mac := range m.IDs.MACs {
		byFirmware, bySystem := asked(mac, since)
		firmware, system = firmware || byFirmware, system || bySystem
	}
	return firmware, system
}

// bootedFromDisk reports whether the installed OS responds while a network boot is expected.
func bootedFromDisk(m *fleet.Machine, answers map[netip.Addr]bool) bool {
	// A boot from virtual media stays pending until the agent reports, and the agent uses the machine's address
	// before that. So a response proves nothing, and only the request's timeout can detect a failed boot.
	if m.BootsByVirtualMedia() {
		return false
	}
	return m.Power.AwaitsNetboot() && answersAtOwnAddress(m, answers)
}

// answersAtOwnAddress leaves out a mere lease, which may have passed to another host while the machine was off.
func answersAtOwnAddress(m *fleet.Machine, answers map[netip.Addr]bool) bool {
	return slices.ContainsFunc(addresses(m, nil), func(a netip.Addr) bool { return answers[a] })
}
