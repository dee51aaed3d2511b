package netboot

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/lpmos/lpmos/netboot/internal/limits"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// A machine whose agent dies before reporting netboots over and over. The fleet counts that for
// machines with a task (see BootHold). Unknown clients are not in the log, so each node counts them
// itself and then lets them boot their disks.

const (
	// maxNetboots is how often an unknown client is told to start the agent in a row.
	maxNetboots = 5
	// holdRest is when such a client gets one more try (nobody can release it), or an idle one's count
	// resets.
	holdRest = 30 * time.Minute
	// maxUnknownClients bounds what made-up addresses can make a node remember.
	maxUnknownClients = 4096
)

// unknownClients counts how often each unknown client was told to start the agent.
type unknownClients struct {
	mu    sync.Mutex
	byMAC map[string]unknownClient
}

type unknownClient struct {
	times int
	last  time.Time // when it was told
}

// held reports whether the machine has tried often enough, and counts it if not.
func (s *unknownClients) held(mac string, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.byMAC[mac]
	if now.Sub(m.last) >= holdRest {
		if m.times >= maxNetboots {
			m.times = maxNetboots - 1
		} else {
			m.times = 0
		}
	}
	if m.times >= maxNetboots {
		return true
	}
	limits.PutBounded(&s.byMAC, maxUnknownClients, mac, unknownClient{times: m.times + 1, last: now})
	return false
}

// exhausted is what held would report, without counting anything.
func (s *unknownClients) exhausted(mac string, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.byMAC[mac]
	return m.times >= maxNetboots && now.Sub(m.last) < holdRest
}

// forget drops a machine that the fleet now counts.
func (s *unknownClients) forget(mac string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byMAC, mac)
}

// unknownClientTried is the reason shown to an unknown client whose agent never reports.
var unknownClientTried = fmt.Sprintf("the agent failed to connect after %d network boots; the machine can try again in 30 minutes", maxNetboots)

// unknownClientFleet is the Fleet for DHCP: an unknown client that is out of tries boots its disk.
// This matters for shim and GRUB, which cannot hand over to the disk by script.
type unknownClientFleet struct {
	Fleet
	unknownClients *unknownClients
	now            func() time.Time
}

// Decide implements Fleet.
func (f unknownClientFleet) Decide(ctx context.Context, m Machine) Decision {
	d := f.Fleet.Decide(ctx, m)
	if d.Action == pxe.BootAgent && !d.Counted && f.unknownClients.exhausted(m.MAC, f.now()) {
		d.Action, d.Reason = pxe.BootLocal, unknownClientTried
	}
	return d
}
