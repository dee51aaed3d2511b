package live

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// A count takes about 10 µs for each machine, so the pause between counts grows with the fleet. For
// 10,000 machines it is 2 s after a change, and 15 s while only timeouts can change the result.
const (
	busyPausePerMachine = 200 * time.Microsecond
	idlePausePerMachine = 1500 * time.Microsecond
)

// census is what can change without an event, found by looking at every machine.
type census struct {
	serial uint64 // in the order in which they were begun
	stats  types.Stats
	lost   map[string]string // machine, or task without one → why it is lost or stalled
}

func (c *census) newerThan(other *census) bool {
	return c != nil && (other == nil || c.serial > other.serial)
}

// Stats returns recent counts of the machines and tasks.
func (h *Hub) Stats() types.Stats { return h.census().stats }

// census returns a recent count of the fleet.
func (h *Hub) census() *census {
	h.censusMu.Lock()
	defer h.censusMu.Unlock()
	if h.lastCensus != nil {
		age := h.cfg.API.Now().Sub(h.countedAt)
		if age > 0 && age < h.censusPause() {
			return h.lastCensus
		}
	}
	serial := h.censuses.Add(1)
	p := h.api.Picture()
	h.lastCensus = &census{serial: serial, stats: h.api.Count(p), lost: h.lost(p)}
	h.countedAt = h.cfg.API.Now()
	return h.lastCensus
}

func (h *Hub) censusPause() time.Duration {
	var index uint64
	h.cluster.View(func(s *fleet.State) { index = s.Index() })
	perMachine := idlePausePerMachine
	if index != h.lastCensus.stats.Index || len(h.api.LocalChanges()) > 0 {
		perMachine = busyPausePerMachine
	}
	return max(h.limits.Slow*9/10, time.Duration(h.lastCensus.machines())*perMachine)
}

func (c *census) machines() (n int) {
	for _, inPhase := range c.stats.Machines {
		n += inPhase
	}
	return n
}
