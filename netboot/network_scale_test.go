package netboot

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/lease"
)

// rackPeers gives a node the whole range of each of manyNetworks.
type rackPeers struct {
	*beside
	now func() time.Time
}

func (p *rackPeers) Share(network netip.Prefix) lease.Share {
	first := network.Addr().As4()
	last := first
	first[3] = 100
	last[3] = 199
	whole := lease.Range{First: netip.AddrFrom4(first), Last: netip.AddrFrom4(last)}
	return lease.Share{Blocks: []lease.Block{{Range: whole}}, Heard: p.now()}
}

// centralNode is a cluster's node that serves only relayed networks. It keeps its leases in memory.
type centralNode struct {
	*setup
	*Port
	sent [][]byte
}

func newCentralNode(t testing.TB, host byte, networks []Network) *centralNode {
	in := Interface{Name: "br0", Mode: ModeDHCP, NoProbe: true, Networks: networks}
	own := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 77, 0, host}), 24)
	peers := &rackPeers{beside: &beside{}}
	n := &centralNode{setup: newSetupAt(t, in, own.String(), peers)}
	peers.now = n.clock
	n.cfg.NodeID = fmt.Sprint("n", host)
	disk := n.leases
	t.Cleanup(func() { n.leases = disk })
	n.leases = lease.New(n.clock, func(_ lease.Lease, _ string, done func(error)) { done(nil) })
	port, err := n.Attach(Wire{
		Interface: in, Addr: own, MAC: net.HardwareAddr{2, 0, 0, 0, 0, host},
		Broadcast: func(packet []byte) { n.sent = append(n.sent, packet) },
	})
	if err != nil {
		t.Fatal(err)
	}
	n.Port = port
	n.r.neighbors.sleep = func(context.Context, time.Duration) {}
	n.pass(listenFirst)
	return n
}

func (n *centralNode) deliverTo(other *centralNode) {
	for _, packet := range n.sent {
		other.Hear(packet)
	}
	n.sent = nil
}

func relayedExchange(mac string, network Network) [][]byte {
	relay := network.Router.String()
	selected := map[uint8][]byte{50: network.Range.First.AsSlice(), 54: ip4("10.77.0.1")}
	return [][]byte{
		packet{kind: discover, mac: mac, giaddr: relay}.bytes(),
		packet{kind: reqst, mac: mac, giaddr: relay, opts: selected}.bytes(),
	}
}

func (n *centralNode) mustAnswer(t testing.TB, packets [][]byte) {
	for _, p := range packets {
		if n.Exchange(t.Context(), p, true) == nil {
			t.Fatalf("got no reply, want one; counters: %v", n.Stats())
		}
	}
}

func TestThousandsOfNetworksShareFewHellos(t *testing.T) {
	t.Parallel()
	networks := manyNetworks(5000)
	a, b := newCentralNode(t, 1, networks), newCentralNode(t, 2, networks)
	mac := func(i int) string { return net.HardwareAddr{2, 1, 0, 0, byte(i >> 8), byte(i)}.String() }
	for i, network := range networks {
		a.mustAnswer(t, relayedExchange(mac(i), network))
	}
	a.r.neighbors.tick()
	if len(a.sent) > 150 {
		t.Errorf("got %d packets, want at most 150", len(a.sent))
	}
	for _, packet := range a.sent {
		if len(packet) > 1400 {
			t.Fatalf("got a packet of %d bytes, want at most 1400", len(packet))
		}
	}
	a.deliverTo(b)
	for i, network := range networks {
		if !b.leases.HeldElsewhere(mac(i), network.Range.First) || !b.Contested(network.Prefix, network.Range) {
			t.Fatalf("the neighbor has missed the lease or the claim in %s", network.Prefix)
		}
	}
}

func TestAnAddedNetworkLearnsItsNeighborsLeasesFirst(t *testing.T) {
	t.Parallel()
	networks := manyNetworks(1)
	a, b := newCentralNode(t, 1, networks), newCentralNode(t, 2, nil)
	a.mustAnswer(t, relayedExchange(macA, networks[0]))
	b.r.neighbors.tick()
	b.pass(time.Minute)
	b.editInterface(t, func(in *Interface) { in.Networks = networks })
	discovery := relayedExchange(card(1), networks[0])[:1]
	if b.Exchange(t.Context(), discovery[0], true) != nil || len(b.alarmTexts()) > 0 {
		t.Errorf("before the first hello: want no offer and no alarm; alarms: %q", b.alarmTexts())
	}
	b.r.neighbors.tick()
	b.deliverTo(a)
	a.deliverTo(b)
	if !b.leases.HeldElsewhere(macA, networks[0].Range.First) {
		t.Error("the neighbor's lease is unknown")
	}
	b.pass(neighborGone)
	b.mustAnswer(t, discovery)

	inFlight := b.r.current()
	b.editInterface(t, func(in *Interface) { in.Networks = nil })
	req, _ := parseRequest(discovery[0], netip.AddrPort{})
	if _, ok := inFlight.answer(t.Context(), req); ok {
		t.Error("got an offer in a removed network, want none")
	}
}

func FuzzHelloBundle(f *testing.F) {
	bundle := func(all ...hello) (payloads [][]byte) {
		n := &neighbors{key: helloKey, stats: &counters{}, link: link{addr: broadcast}}
		n.send = func(packet []byte) { payloads = append(payloads, packet[28:]) }
		sender := helloSender{n: n, now: helloTime, bundles: true}
		for _, h := range all {
			sender.add(h, true)
		}
		sender.flush()
		return payloads
	}
	f.Add(bundle(sampleHello(), sampleHello())[0])
	f.Add([]byte(bundleMagic))
	f.Fuzz(func(t *testing.T, packet []byte) {
		want, signed := parseHellos(packet[:min(len(packet), 2048)], []byte("another key"), helloTime)
		if signed {
			t.Error("a packet counts as signed with another key")
		}
		var got []hello
		for _, payload := range bundle(want...) {
			if more, signed := parseHellos(payload, helloKey, helloTime); signed {
				got = append(got, more...)
			}
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("read back %+v, want %+v", got, want)
		}
	})
}

// Loading and a round of hellos should be linear in the number of networks, and an exchange independent of it.
func BenchmarkRelayedNetworks(b *testing.B) {
	for _, count := range []int{5, 500, 5000} {
		networks := manyNetworks(count)
		b.Run(fmt.Sprint("load/", count), func(b *testing.B) {
			n := newCentralNode(b, 1, nil)
			for b.Loop() {
				n.editInterface(b, func(in *Interface) { in.Networks = networks })
				n.editInterface(b, func(in *Interface) { in.Networks = nil })
			}
		})
		b.Run(fmt.Sprint("exchange/", count), func(b *testing.B) {
			n := newCentralNode(b, 1, networks)
			packets := relayedExchange(macA, networks[count-1])
			for b.Loop() {
				n.mustAnswer(b, packets)
			}
		})
		b.Run(fmt.Sprint("hellos/", count), func(b *testing.B) {
			n, other := newCentralNode(b, 1, networks), newCentralNode(b, 2, networks)
			for b.Loop() {
				n.pass(helloAloneEvery)
				other.pass(helloAloneEvery)
				n.r.neighbors.tick()
				n.deliverTo(other)
				other.sent = nil
			}
		})
	}
}
