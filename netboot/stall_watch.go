package netboot

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/stall"
)

// stallEvery is how often machines are checked for stalls.
const stallEvery = 5 * time.Second

// watchStalls detects stalls until ctx ends.
func (s *Server) watchStalls(ctx context.Context) error {
	tick := time.NewTicker(stallEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			s.lookForStalls()
		}
	}
}

// installers are the machines that ran an installer at the last check. A healthy one is silent for
// longer than the log of events watches a machine.
type installers struct {
	mu   sync.Mutex
	macs []string
}

// lookForStalls checks every machine that was recently active, is stalled or runs an installer.
func (s *Server) lookForStalls() {
	now, others := s.cfg.Now(), s.othersHeard()
	d := stall.Detector{HostFault: s.cfg.HostFault}
	s.installers.mu.Lock()
	defer s.installers.mu.Unlock()
	watched := s.events.Watched(now)
	if len(s.installers.macs) > 0 {
		watched = append(watched, s.installers.macs...)
		slices.Sort(watched)
		watched = slices.Compact(watched)
	}
	s.installers.macs = nil
	for _, mac := range watched {
		var state stall.MachineState
		if s.cfg.Journey != nil {
			state = s.cfg.Journey(mac)
		}
		if at := s.loaders.NotRunAt(mac); !at.IsZero() && !s.cfg.Fleet.Decide(context.Background(), Machine{MAC: mac}).Counted {
			state.NeedsShim = at
		}
		if state.Installer != nil {
			s.installers.macs = append(s.installers.macs, mac)
		}
		var more []event.Event
		if s.cfg.Elsewhere != nil {
			more = s.cfg.Elsewhere(mac)
		}
		told, ok := s.events.UpdateStall(mac, now, func(seen []event.Event) (event.Stall, bool) {
			if more != nil { // it may have continued on another node
				seen = slices.Concat(seen, more)
				slices.SortStableFunc(seen, func(a, b event.Event) int { return a.At.Compare(b.At) })
			}
			return d.Find(seen, state, others, now)
		})
		if !ok {
			continue
		}
		if told.Step == event.StepStalled {
			s.stats.add("stall." + told.Stall)
			s.cfg.Log.Info("a machine stalled while booting", "mac", mac, "stall", told.Stall, "why", told.Text)
		}
		s.events.Add(told)
	}
}

// Stalls returns the stalled machines, longest stalled first.
func (s *Server) Stalls() []event.Stalled { return s.events.Stalls() }

// othersHeard are the other DHCP servers that answer on the networks served here.
func (s *Server) othersHeard() (heard stall.OtherServers) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.others {
		o.mu.Lock()
		o.forget(o.now())
		heard.Any = heard.Any || len(o.known) > 0
		heard.Boot = heard.Boot || slices.ContainsFunc(o.known, func(k otherServer) bool { return k.boots })
		o.mu.Unlock()
	}
	return heard
}
