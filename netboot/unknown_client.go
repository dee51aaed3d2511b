package netboot

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// A machine whose agent dies before it can report asks what to boot again and
// again. The fleet counts that of the machines it wants something of and has them
// wait, see BootHold. Unknown clients leave no mark in the log, so each node counts them
// itself, and lets them boot their disks.

const (
	// maxNetboots is how often an unknown client is told to start the agent in a row.
	maxNetboots = 5
	// holdRest is after how long such an unknown client may try once more, since there is
	// nobody who could release it; and after how long one that did not ask is
	// taken to have been at something else.
	holdRest = 30 * time.Minute
	// maxUnknownClients bounds what made-up addresses can make a node remember.
	maxUnknownClients = 4096
)

// unknownClients counts how often machines that the fleet does not know were told to
// start the agent.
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
	putBounded(&s.byMAC, maxUnknownClients, mac, unknownClient{times: m.times + 1, last: now})
	return false
}

// exhausted is what held would report, without counting anything.
func (s *unknownClients) exhausted(mac string, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.byMAC[mac]
	return m.times >= maxNetboots && now.Sub(m.last) < holdRest
}

// forget drops a machine that the fleet counts by now.
func (s *unknownClients) forget(mac string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byMAC, mac)
}

// unknownClientTried is what an unknown client is told whose agent never reports.
var unknownClientTried = fmt.Sprintf("told %d times to start the agent, which never reported; it may try again in half an hour", maxNetboots)

// unknownClientFleet is the fleet as DHCP asks it: an unknown client that is held is to boot its
// disk. For firmware that is told of it by a script that is no news. Where shim or GRUB
// would be given it decides, because those cannot leave a machine to its disk.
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

// putBounded sets a key. If the map is full, an arbitrary entry makes room.
func putBounded[V any](m *map[string]V, limit int, key string, v V) {
	if *m == nil {
		*m = map[string]V{}
	}
	if _, known := (*m)[key]; !known && len(*m) >= limit {
		for other := range *m {
			delete(*m, other)
			break
		}
	}
	(*m)[key] = v
}
