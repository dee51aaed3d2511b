package regions

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/appliance/testkit"
	ranges "github.com/lpmos/lpmos/netboot/lease"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	changedWhileDown  milestone = "a range was changed while a node was down"
	changedWhileApart milestone = "a range was changed while a node was disconnected"
	leasedDuringFault milestone = "a client got an address of the new range during the fault"
)

// Three nodes serve one network. No client answers a probe, so only the division of the range prevents duplicates.
// With an odd seed, the network is behind a relay and the nodes do not hear each other's hellos either.
func TestChangingARangeNeverGivesAnAddressTwice(t *testing.T) {
	testkit.Slow(t)
	playSeeds(t, 2, (*world).changeRanges, changedWhileDown, changedWhileApart, leasedDuringFault)
}

func (w *world) changeRanges() {
	s := &site{name: "a", region: "dc1", firstHost: 1, latency: 5 * time.Millisecond, renumbered: true,
		boot: netip.MustParsePrefix("10.1.0.0/24"), bmcs: netip.MustParsePrefix("10.9.0.0/24")}
	network := s.boot
	if !w.layout.sameBootSubnet {
		network = netip.MustParsePrefix("10.5.0.0/24")
		s.relay = hostIn(network, 1)
	}
	w.sites = []*site{s}
	w.newNode(s, s.newName()).start(cluster.Invitation{})
	w.join(s, s.newName())
	w.join(s, s.newName())
	w.converge()
	between := func(first, last int) ranges.Range {
		return ranges.Range{First: hostIn(network, first), Last: hostIn(network, last)}
	}
	original := between(100, 139)

	w.addLoad(s, 20)
	if s.relay.IsValid() {
		added := types.NewSubnet{Network: network.String(),
			Set: map[string]string{"range": original.String(), "router": s.relay.String(), "lease_time": "90m"}}
		_, err := w.nodes[0].api.AddSubnet(w.ctx, added, false)
		w.must("add the relayed network", err)
	}
	w.wait(25 * time.Second)
	w.addLoad(s, 12)
	w.wait(10 * time.Second)

	// The victim gives up its blocks while its leases run, and misses their return.
	w.setRange(network, ranges.Range{})
	w.wait(3 * time.Second)
	w.changeDuringFault(s, network, original, true)
	for i, next := range shuffled(w, between(100, 111), between(125, 139), between(120, 169), between(180, 219), original) {
		w.changeDuringFault(s, network, next, i%2 == 1)
		if w.chance(40) {
			w.skip(jump)
		}
	}

	last := between(20, 99)
	w.setRange(network, last)
	w.wait(25 * time.Second)
	w.skip(3 * jump)
	w.await("all clients to move into the last range", 2*time.Minute, func() error {
		for _, d := range s.devices {
			if !last.Contains(d.address()) {
				return fmt.Errorf("%s has %s", d.name, d.address())
			}
		}
		return nil
	})
}

func (w *world) changeDuringFault(s *site, network netip.Prefix, next ranges.Range, kill bool) {
	victim := w.someRunningMember()
	if kill {
		w.say("%s crashes", victim)
		victim.crash()
		w.count(changedWhileDown)
	} else {
		w.say("%s loses its WAN port", victim)
		victim.isolated.Store(true)
		w.rewire()
		w.count(changedWhileApart)
	}
	w.addLoad(s, 6)
	w.setRange(network, next)
	w.addLoad(s, 10)
	waiting := slices.DeleteFunc(slices.Clone(s.devices), func(d *device) bool { return d.address().IsValid() })
	w.wait(20 * time.Second)
	for _, d := range waiting {
		if next.Contains(d.address()) {
			w.count(leasedDuringFault)
		}
	}
	w.clearFaults()
}

func (w *world) setRange(network netip.Prefix, next ranges.Range) {
	w.say("the range becomes %q", next)
	w.askMember("the change of the range", nil, func(n *node) error {
		_, err := n.api.ChangeSubnet(w.ctx, network.String(), types.SubnetChange{Set: map[string]string{"range": next.String()}}, false)
		return err
	})
}

// addLoad plugs in clients that ask for addresses which are in use. The oldest are unplugged, and keep their leases.
func (w *world) addLoad(s *site, count int) {
	const running = 40
	for range count {
		d := w.newDevice(s)
		d.hint = pick(w, s.nics).address()
		d.plugIn()
	}
	for len(s.devices) > running {
		s.devices[0].turnOff()
		s.devices = slices.Delete(s.devices, 0, 1)
	}
}
