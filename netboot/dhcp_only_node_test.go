package netboot

import (
	"math/rand/v2"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot/internal/socket"
	"github.com/lpmos/lpmos/netboot/lease"
)

// These stories run in the model's world, without its accidents.

func newStory(t *testing.T, nodes int) *model {
	m := emptyModel(t, rand.New(rand.NewPCG(1, 2)), rules{})
	m.calm = true
	for range nodes {
		m.join()
	}
	m.settle()
	return m
}

// settle lets the nodes that have quorum agree on their shares.
func (m *model) settle() {
	for range 3 {
		m.pass(listenFirst)
		for _, n := range m.running() {
			n.claim()
			n.keep()
		}
	}
	m.pass(helloEvery)
}

// replace wipes a node, and lets a new one with its address join.
func (m *model) replace(old *modelNode) *modelNode {
	old.off = true
	m.remove(old)
	m.join()
	n := m.nodes[len(m.nodes)-1]
	n.addr = old.addr
	n.start()
	m.settle()
	return n
}

func (m *model) remove(n *modelNode) {
	n.member = false
	if err := m.agree(fleet.Command{At: m.now, Body: fleet.RemoveNode{ID: n.id}}); err != nil {
		m.t.Fatal(err)
	}
}

func (m *model) client(i int) *modelMachine {
	hw := net.HardwareAddr{0x52, 0x54, 0, 2, byte(i >> 8), byte(i)}
	return &modelMachine{mac: hw.String(), hw: hw}
}

// lease gets a new client an address from a node, if it can.
func (m *model) lease(k *modelMachine, n *modelNode) bool {
	m.t.Helper()
	offers := m.ask(modelPacket{kind: discover, hw: k.hw, secs: waitsSecs}, []*modelNode{n})
	if len(offers) == 0 {
		return false
	}
	return m.request(k, modelPacket{requested: offers[0].addr, server: offers[0].server}, n) == ack
}

func (m *model) request(k *modelMachine, p modelPacket, n *modelNode) dhcpv4.MessageType {
	m.t.Helper()
	p.kind = reqst
	p.hw = k.hw
	answers := m.ask(p, []*modelNode{n})
	m.take(k, answers)
	if m.broken != "" {
		m.t.Fatal(m.broken)
	}
	if len(answers) == 0 {
		return silence
	}
	return answers[0].kind
}

func (m *model) renews(k *modelMachine, n *modelNode) {
	m.t.Helper()
	if got := m.request(k, modelPacket{client: k.addr, to: n.addr}, n); got != ack {
		m.t.Fatalf("%s renews at %s: got %s, want ACK", k.mac, n.id, got)
	}
}

// fill leases all that a node has to new clients, and checks how many that are.
func (m *model) fill(n *modelNode, want int) (clients []*modelMachine) {
	m.t.Helper()
	for {
		m.strangers++
		k := m.client(m.strangers)
		if !m.lease(k, n) {
			break
		}
		clients = append(clients, k)
	}
	if len(clients) != want {
		m.t.Fatalf("%s leased %d addresses, want %d; alarms: %q", n.id, len(clients), want, n.server.alarmTexts())
	}
	return clients
}

func (m *model) wantAlarm(n *modelNode, want string) {
	m.t.Helper()
	if got := strings.Join(n.server.alarmTexts(), "\n"); !strings.Contains(got, want) {
		m.t.Errorf("alarms of %s: got %q, want %q", n.id, got, want)
	}
}

const modelSize = 64 // addresses in modelRange

func TestAReplacedNodeServesItsWholeRangeAndHonoursOldLeases(t *testing.T) {
	t.Parallel()
	m := newStory(t, 1)
	old := []*modelMachine{m.client(1001), m.client(1002), m.client(1003), m.client(1004)}
	for _, k := range old {
		m.lease(k, m.nodes[0])
	}
	n := m.replace(m.nodes[0])
	m.renews(old[0], n)
	if got := m.request(m.client(1005), modelPacket{requested: old[1].addr}, n); got != nak {
		t.Errorf("a stranger reboots with an address that is in use: got %s, want NAK", got)
	}
	m.fill(n, modelSize-len(old))
	m.renews(old[1], n)
	for name, got := range map[string]dhcpv4.MessageType{
		"REBIND":      m.request(old[2], modelPacket{client: old[2].addr}, n),
		"INIT-REBOOT": m.request(old[3], modelPacket{requested: old[3].addr}, n),
	} {
		if got != ack {
			t.Errorf("%s: got %s, want ACK", name, got)
		}
	}
}

func TestTheOnlyNodeServesThroughAWeekWithoutQuorum(t *testing.T) {
	t.Parallel()
	m := newStory(t, 1)
	n, bmc := m.nodes[0], m.client(1001)
	m.lease(bmc, n)
	m.noQuorum = true
	n.restart()
	m.fill(n, 0)
	if got := n.server.alarmTexts(); len(got) > 0 {
		t.Errorf("got the alarms %q while the node listens, want none", got)
	}
	m.pass(listenFirst)
	for day := range 7 {
		m.fill(n, modelSize-1) // yesterday's clients are gone
		for range 48 {
			m.pass(30 * time.Minute)
			m.renews(bmc, n)
		}
		if day == 3 {
			n.restart()
			m.renews(bmc, n)
			m.pass(listenFirst)
		}
	}
}

func TestNothingIsLeasedBeyondTheShareWhileARemovedNodeRuns(t *testing.T) {
	t.Parallel()
	m := newStory(t, 1)
	m.silent = true
	removed, bmc := m.nodes[0], m.client(1001)
	m.remove(removed)
	m.join()
	n := m.nodes[1]
	m.settle()
	m.lease(bmc, removed)
	for range 60 { // longer than it takes for its blocks to be free
		m.pass(30 * time.Minute)
		m.renews(bmc, removed)
		n.keep()
		m.fill(n, 0)
	}
	m.wantAlarm(n, "is running at "+removed.addr.String())
	m.wantAlarm(n, "no longer in this cluster")

	m.pass(helloTick)
	removed.off = true
	m.pass(neighborGone)
	m.fill(n, modelSize-1) // it was told of the lease, and needs no probe to avoid it
	if got := m.request(bmc, modelPacket{client: bmc.addr}, n); got != ack {
		t.Errorf("the removed node's client rebinds: got %s, want ACK", got)
	}
}

func TestLeasesBeyondTheShareSurviveANewPeer(t *testing.T) {
	t.Parallel()
	m := newStory(t, 1)
	m.silent = true
	first := m.replace(m.nodes[0])
	clients := m.fill(first, modelSize)[:10]
	m.join()
	m.join() // for quorum
	first.group = 1
	second := m.nodes[2]
	m.nodes[3].off = true
	for range 60 {
		m.pass(30 * time.Minute)
		for _, k := range clients {
			m.renews(k, first)
		}
		second.keep()
	}
	m.pass(helloEvery)
	m.fill(first, 0)
	m.fill(second, modelSize-len(clients)) // it has taken over the blocks in which those leases lie
	for _, k := range clients {
		m.renews(k, first)
	}
}

func TestAMemberKeepsItsShareWhileItIsDown(t *testing.T) {
	t.Parallel()
	m := newStory(t, 2)
	m.silent = true
	a, b := m.nodes[0], m.nodes[1]
	m.fill(b, modelSize/2)
	b.off = true
	m.noQuorum = true
	a.restart()
	m.pass(neighborGone)
	m.fill(a, modelSize/2)
	m.wantAlarm(a, "lpmos node remove")
}

func TestTwoNodesWithoutQuorumKeepServingTheirShares(t *testing.T) {
	t.Parallel()
	m := newStory(t, 2)
	m.silent = true
	m.noQuorum = true
	m.pass(7 * 24 * time.Hour)
	m.nodes[0].restart()
	m.pass(listenFirst)
	m.fill(m.nodes[0], modelSize/2)
	m.fill(m.nodes[1], modelSize/2)
}

func TestWithoutProbesTheRestOfTheRangeWaitsForRenewals(t *testing.T) {
	t.Parallel()
	m := newStory(t, 1)
	bmc := m.client(1001)
	m.lease(bmc, m.nodes[0])
	m.noProbe = true
	n := m.replace(m.nodes[0])
	m.fill(n, 0)
	m.wantAlarm(n, "no_probe")
	for range 3 {
		m.pass(LeaseMost / 3)
		m.renews(bmc, n)
	}
	m.fill(n, modelSize-1)
}

func TestASkippedProbeOffersNothingBeyondTheShare(t *testing.T) {
	t.Parallel()
	m := newStory(t, 1)
	n := m.replace(m.nodes[0])
	m.busy = true
	m.fill(n, 0)
	if got := n.server.alarmTexts(); len(got) > 0 {
		t.Errorf("got the alarms %q, want none: the range is not used up", got)
	}
	if got := m.request(m.client(1001), modelPacket{requested: modelRange.First, server: n.addr}, n); got != nak {
		t.Errorf("a REQUEST without an offer: got %s, want NAK", got)
	}
}

func TestNodesThatSendNoHelloAreNoticed(t *testing.T) {
	t.Parallel()
	other := netip.MustParseAddr("10.77.0.250")
	answersQuery := func(n *modelNode) {
		reply := &dhcpv4.DHCPv4{Options: dhcpv4.Options{optClientID: []byte(n.r.neighbors.segments.Load().all[0].queryID())}}
		n.r.neighbors.hearReply(reply, other, "")
	}
	searches := func(n *modelNode) {
		old := &otherServers{link: n.r.link, stats: n.r.stats}
		old.link.addr = other
		payload, from, _ := udpPayload(old.inform(), dhcpServerPort)
		req, _ := parseRequest(payload, from)
		n.r.answer(t.Context(), req)
	}
	searchesAndAnswers := func(n *modelNode) {
		searches(n)
		answersQuery(n)
	}
	t.Run("an older proxy", func(t *testing.T) {
		m := newStory(t, 1)
		n := m.replace(m.nodes[0])
		searches(n)
		m.fill(n, modelSize)
	})
	ofAnotherCluster := func(n *modelNode) {
		h := hello{flags: helloLeasing, node: "x", addr: other, subnet: n.r.link.subnet}
		at := netip.AddrPortFrom(other, helloPort)
		n.r.neighbors.hear(socket.UDPPacket(at, at, h.marshal([]byte("another key"), n.m.now)))
	}
	for name, c := range map[string]struct {
		shows func(*modelNode)
		later int // addresses leased when it has shown itself for long
	}{
		"an older node":   {searchesAndAnswers, 0},
		"another cluster": {ofAnotherCluster, 0},
		"any DHCP server": {answersQuery, modelSize},
	} {
		t.Run(name, func(t *testing.T) {
			m := newStory(t, 1)
			n := m.replace(m.nodes[0])
			c.shows(n)
			m.fill(n, 0)
			m.wantAlarm(n, "is running at "+other.String())
			m.pass(probesMissed)
			c.shows(n)
			m.fill(n, c.later)
			m.pass(probesMissed)
			m.fill(n, modelSize-c.later)
		})
	}
}

func TestANodeBehindTheSameRelayIsOverheard(t *testing.T) {
	t.Parallel()
	m := newStory(t, 1)
	n := m.replace(m.nodes[0])
	n.r.neighbors.segments.Load().all[0].behind = true
	m.request(m.client(1001), modelPacket{requested: modelRange.Last, server: netip.MustParseAddr("10.99.0.1")}, n)
	m.fill(n, 0)
	m.pass(overheardFor)
	m.fill(n, modelSize-1)
}

func TestAKnownMachineWaitsForAnAddressThatWasLeasedWithoutQuorum(t *testing.T) {
	t.Parallel()
	m := newStory(t, 1)
	n, known, stranger := m.nodes[0], m.client(1001), m.client(1002)
	m.noQuorum = true
	m.pass(time.Hour)
	m.lease(stranger, n)
	known.addr = stranger.addr
	if err := m.agree(fleet.Command{At: m.now, Body: m.report(known)}); err != nil {
		t.Fatal(err)
	}
	m.noQuorum = false
	n.verify()
	if !m.lease(known, n) || known.addr == stranger.addr {
		t.Errorf("the known machine got %s, want another address than %s", known.addr, stranger.addr)
	}
}

func TestSpareAddressesStartAwayFromAPredecessorsFirstLeases(t *testing.T) {
	t.Parallel()
	for i := range 8 {
		m := newStory(t, 1)
		m.named = i + 1
		k := m.client(1001)
		if m.lease(k, m.replace(m.nodes[0])); k.addr.Less(netip.MustParseAddr("10.77.0.42")) {
			t.Errorf("%s starts at %s, want the upper half", m.nodes[1].id, k.addr)
		}
	}
}

func TestALeaseSurvivesAMachineAtAnotherSiteWithItsAddress(t *testing.T) {
	t.Parallel()
	m := newStory(t, 1)
	n, bmc, known := m.nodes[0], m.client(1001), m.client(1002)
	m.lease(bmc, n)
	known.addr = bmc.addr
	if err := n.propose(m.report(known)); err != nil {
		t.Fatal(err)
	}
	m.otherSite = true
	for range 4 {
		m.pass(30 * time.Minute)
		n.verify()
		m.renews(bmc, n)
	}
	if !m.lease(known, n) || known.addr == bmc.addr {
		t.Errorf("the machine has moved here and got %s, want another address than %s", known.addr, bmc.addr)
	}
}

// The four packets of a client at a cluster's node, without the disk.
func BenchmarkExchangeInACluster(b *testing.B) {
	peers := &beside{self: "a", alive: []string{"a"}}
	in := testInterface(ModeDHCP)
	in.NoProbe = true
	s := newSetupAt(b, in, "10.77.0.1/24", peers)
	disk := s.leases
	defer func() { s.leases = disk }()
	s.leases = lease.New(s.clock, func(_ lease.Lease, _ string, done func(error)) { done(nil) })
	r := s.responder(s.link)
	r.neighbors = s.watchNeighbors(s.link, func([]byte) {}, func() bool { return true })
	s.pass(time.Second)
	peers.share = lease.Share{Blocks: []lease.Block{{Range: in.Range}}, Heard: s.clock()}
	packets := [][]byte{
		packet{kind: discover}.bytes(),
		packet{kind: reqst, opts: map[uint8][]byte{50: ip4("10.77.0.100"), 54: ip4("10.77.0.1")}}.bytes(),
	}
	for b.Loop() {
		for _, p := range packets {
			req, _ := parseRequest(p, netip.AddrPort{})
			if _, ok := r.answer(b.Context(), req); !ok {
				b.Fatal("got no reply, want one")
			}
		}
	}
}

func TestANodeHearsWhetherItsNeighborHasQuorum(t *testing.T) {
	t.Parallel()
	m := newStory(t, 2)
	first, second := m.nodes[0], m.nodes[1]
	if got := first.server.NeighborWithQuorum(); got != second.id {
		t.Errorf("while it syncs: got %q, want %q", got, second.id)
	}
	m.pass(quorumWithin)
	if got := first.server.NeighborWithQuorum(); got != "" {
		t.Errorf("after %s without a sync: got %q, want none", quorumWithin, got)
	}
}

func TestBlocksThatCannotBeHandedOverAreNotLost(t *testing.T) {
	t.Parallel()
	m := newStory(t, 1)
	first := m.nodes[0]
	blocks := first.pool()
	for i, b := range blocks {
		m.request(m.client(1000+i), modelPacket{requested: b.First, server: first.addr}, first)
	}
	m.join()
	m.settle()
	first.restart()
	m.settle()
	m.fill(m.nodes[1], 0)
	m.fill(first, modelSize-len(blocks))
}
