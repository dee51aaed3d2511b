package power

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// maxSearchPauses bounds the pause between searches that find nothing, in multiples of the first.
const maxSearchPauses = 60

// area is where one search looks.
type area struct {
	network netip.Prefix
	port    uint16
	nodeID  string // that searches
}

// missing is a machine whose Redfish BMC has a key of its own, and no longer answers at its address.
type missing struct {
	m     *fleet.Machine
	place bmc.Place
	via   attempt
}

// search is the last one in an area.
type search struct {
	ended  time.Time
	pauses int             // until the next
	sought map[string]bool // machine IDs
}

// searchMissing looks for missing BMCs until ctx ends. A BMC may be restarting, or dead for good, so the
// pause between two searches doubles until another one is missed.
func (c *Controller) searchMissing(ctx context.Context) {
	last := map[area]search{}
	for plain.Sleep(ctx, c.waits.status) == nil {
		if c.pinAt == nil {
			continue
		}
		areas := c.missingByArea()
		for where, s := range last {
			if areas[where] == nil {
				last[where] = search{ended: s.ended}
			}
		}
		for where, all := range areas {
			before, pauses, sought := last[where], last[where].pauses, map[string]bool{}
			for _, one := range all {
				sought[one.m.ID] = true
				if !before.sought[one.m.ID] {
					pauses = 0
				}
			}
			if time.Since(before.ended) < time.Duration(max(1, pauses))*c.waits.search {
				continue
			}
			c.searchArea(ctx, where, all)
			last[where] = search{ended: time.Now(), pauses: min(max(1, 2*pauses), maxSearchPauses), sought: sought}
		}
	}
}

func (c *Controller) missingByArea() map[area][]missing {
	// The systems of one BMC have one certificate, but never the same path.
	type key struct{ pin, system string }
	holders, byNetwork := map[key]int{}, map[area][]missing{}
	c.Cluster.View(func(s *fleet.State) {
		machines := s.SwitchedMachines()
		var lost []missing
		for _, m := range machines {
			if m.Power.State != "" || !m.Power.Problem.MayBeAMove() {
				continue
			}
			if place, ok := followedPlace(m); ok && place.Protocol == bmc.Redfish && m.Power.Pin != "" {
				lost = append(lost, missing{m: m, place: place})
			}
		}
		if len(lost) == 0 {
			return
		}
		for _, m := range machines {
			a, _ := bmc.ParseStoredAddress(m.BMC) // Wake-on-LAN has no pin
			holders[key{m.Power.Pin, a.System}]++
		}
		for _, one := range lost {
			network := s.BMCNetworkOf(one.place.At.Addr())
			if network != nil && holders[key{one.m.Power.Pin, one.place.System}] == 1 {
				where := area{network: network.Network, port: one.place.At.Port()}
				byNetwork[where] = append(byNetwork[where], one)
			}
		}
	})

	// Each BMC is looked for only from its own site.
	areas := map[area][]missing{}
	for where, lost := range byNetwork {
		for _, one := range lost {
			via, ok := c.searchRoute(one.m, one.place.At.Addr())
			if ok {
				one.via = via
				where.nodeID = via.path.Node().ID
				areas[where] = append(areas[where], one)
			}
		}
	}
	return areas
}

// searchArea reads certificates until all have been found. It begins at the addresses that they have left.
func (c *Controller) searchArea(ctx context.Context, where area, all []missing) {
	var left []netip.Addr
	for _, one := range all {
		left = append(left, one.place.At.Addr())
	}
	path := all[0].via.path
	if !path.IsLocal() {
		left = append(left, path.Leased(ctx, where.network)...)
	}
	addrs := c.AddressesOf(where.network, where.network, left...)
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var mu sync.Mutex // guards found
	found := map[string]bool{}
	c.Sweep(ctx, len(addrs), func(i int) {
		pin := c.pinAt(ctx, path.Dial, netip.AddrPortFrom(addrs[i], where.port))
		for _, one := range all {
			if one.m.Power.Pin != pin || one.place.At.Addr() == addrs[i] || !c.move(ctx, sighting{one.m, addrs[i]}) {
				continue
			}
			c.moveDisplaced(ctx, addrs[i], one)
			mu.Lock()
			found[one.m.ID] = true
			if len(found) == len(all) {
				stop()
			}
			mu.Unlock()
		}
	})
}

// moveDisplaced looks for the BMCs whose address one has taken at the address that it has left. Those that
// speak IPMI would not be found otherwise.
func (c *Controller) moveDisplaced(ctx context.Context, taken netip.Addr, by missing) {
	var machines []*fleet.Machine
	c.Cluster.View(func(s *fleet.State) { machines = s.SwitchedMachines() })
	topology := c.Relay.Topology()
	for _, m := range machines {
		place, ok := followedPlace(m)
		displaced := ok && place.At.Addr() == taken && m.Power.Pin != by.m.Power.Pin && m.BMCUser == by.m.BMCUser
		if displaced && !topology.IsElsewhere(m, taken, by.via.path.Node()) {
			c.move(ctx, sighting{m, by.place.At.Addr()})
		}
	}
}
