package netboot

import (
	"fmt"
	"net/netip"
	"sync"
	"time"
)

// shortages remembers on which networks a machine got no address, until one does
// or nobody has asked for some time.
type shortages struct {
	mu sync.Mutex
	at map[netip.Prefix]shortage
}

type shortage struct {
	last      time.Time
	described time.Time // counting costs time, and a flood of unknown clients is no reason to spend it
	text      string
}

// describeEvery is how long a sentence about a shortage is good.
const describeEvery = 5 * time.Second

// note remembers that a machine got none, and says who has them, which word counts.
func (s *shortages) note(network netip.Prefix, now time.Time, word func() string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.at == nil {
		s.at = map[netip.Prefix]shortage{}
	}
	was := s.at[network]
	if was.text == "" || now.Sub(was.described) >= describeEvery {
		was.text, was.described = word(), now
	}
	was.last = now
	s.at[network] = was
	return was.text
}

// over is for a machine nobody knows that has got one.
func (s *shortages) over(network netip.Prefix) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.at, network)
}

// alarms are those of now.
func (s *shortages) alarms(now time.Time) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []string
	for network, sh := range s.at {
		if now.Sub(sh.last) >= alarmLasts {
			delete(s.at, network)
			continue
		}
		out = append(out, sh.text)
	}
	return out
}

// shortage words why there is no address for an unknown client: who has them all.
func (r *responder) shortage() string {
	terms := r.terms()
	if len(terms.From) == 0 {
		return fmt.Sprintf("no address is left for new machines on %s: this node has no share of %s; it gets one when it reaches the other nodes", r.link.Name, r.link.Range)
	}
	kept := func(a netip.Addr) bool { return !r.available(a) }
	return fmt.Sprintf("no address is left for new machines on %s in %s: %s; enlarge the range, or free an address (lpmos lease list, lpmos lease release ADDRESS)",
		r.link.Name, r.poolName(), r.leases.Usage(terms.From, terms.Heard, kept))
}
