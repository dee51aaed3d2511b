package netboot

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/plain/service"
)

// shortages tracks the networks that ran out of addresses, until one is free or clients stop asking.
type shortages struct {
	mu sync.Mutex
	at map[netip.Prefix]shortage
}

type shortage struct {
	last      time.Time
	described time.Time // counting is too slow to repeat for every packet
	text      string
}

// describeEvery is how long the description of a shortage is cached.
const describeEvery = 5 * time.Second

// note records that a machine got no address, and returns the description of the shortage.
func (s *shortages) note(network netip.Prefix, now time.Time, describe func() string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.at == nil {
		s.at = map[netip.Prefix]shortage{}
	}
	was := s.at[network]
	if was.text == "" || now.Sub(was.described) >= describeEvery {
		was.text, was.described = describe(), now
	}
	was.last = now
	s.at[network] = was
	return was.text
}

// over ends a shortage: an unknown client got an address.
func (s *shortages) over(network netip.Prefix) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.at, network)
}

// alarms returns the active alarms.
func (s *shortages) alarms(now time.Time) []service.Report {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []service.Report
	for network, sh := range s.at {
		if now.Sub(sh.last) >= alarmLasts {
			delete(s.at, network)
			continue
		}
		out = append(out, service.NetbootAlarm("full range "+network.String(), sh.text))
	}
	// Nodes share only their first alarms, so a random order would make them come and go.
	slices.SortFunc(out, func(a, b service.Report) int { return cmp.Compare(a.Cause, b.Cause) })
	return out
}

// After a change of the range, the cluster needs a moment to record it, and peers need longer to hand over blocks.
const (
	claimWithin    = 2 * time.Second
	handoverWithin = 30 * time.Second
)

// awaitsShare reports whether a lack of addresses is probably due to a range that the nodes are still dividing.
func (r *responder) awaitsShare() bool {
	since := r.leases.Now().Sub(r.rangeChanged[r.link.subnet])
	if r.peers == nil || since >= handoverWithin {
		return false
	}
	terms := r.terms()
	hasShare := slices.ContainsFunc(slices.Concat(terms.From, terms.LastResort, terms.Spare), r.link.Range.Overlaps)
	return since < claimWithin || !hasShare
}

// shortage explains what the addresses are used for.
func (r *responder) shortage() string {
	if r.leases.HoldLeft() > 0 {
		return fmt.Sprintf("no free addresses for new machines on %s: this node lost its lease file, so any address in %s "+
			"may still be leased; lpmos status shows when new machines are served again", r.link.Name, r.poolName())
	}
	terms := r.terms()
	usable := slices.Concat(terms.From, terms.LastResort, terms.Spare)
	limitation := r.limitation()
	if len(usable) == 0 {
		limitation = cmp.Or(limitation, "the DHCP range is assigned to nodes that this node has not reached yet; see lpmos node list")
		return fmt.Sprintf("no free addresses for new machines on %s: this node cannot lease any address in %s: %s", r.link.Name, r.link.Range, limitation)
	}
	kept := func(a netip.Addr) bool { return !r.available(a) }
	text := fmt.Sprintf("no free addresses for new machines on %s in %s: %s; expand the DHCP range or release a lease (lpmos lease list, lpmos lease release ADDRESS)",
		r.link.Name, r.poolName(), r.leases.Usage(usable, terms.Heard, kept))
	if limitation != "" {
		text += "; " + limitation
	}
	return text
}
