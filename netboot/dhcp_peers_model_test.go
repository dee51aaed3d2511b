package netboot

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/lease"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// The model: several nodes serve one network, each with its own book and its own
// view of what was agreed on; the nodes are cut off from each other, fall behind,
// forget, come and go, while machines ask whichever of them hears them. Time and
// randomness are simulated. The rules of the pool and the hellos are the real ones.

const (
	modelNetwork  = "10.77.0.0/24"
	modelMachines = 40
	modelCount    = "LPMOS_TEST_EXCHANGES" // more than the usual number of exchanges
)

var modelRange = lease.Range{First: netip.MustParseAddr("10.77.0.10"), Last: netip.MustParseAddr("10.77.0.73")} // 16 blocks of 4

// model is the world.
type model struct {
	t     *testing.T
	r     *rand.Rand
	now   time.Time
	log   []fleet.Command // agreed on
	truth *fleet.State    // all of it applied
	saved map[int][]byte  // snapshots, by the length of the log
	late  []lateCommand   // proposed by somebody who gave up waiting for the answer
	nodes []*modelNode
	named int // nodes ever created

	holds    map[netip.Addr]hold // what machines rightly think they hold
	machines []*modelMachine
	replies  map[string]int

	rules
	broken string // what went wrong

	// For stories.
	calm      bool // no accidents
	noQuorum  bool
	noProbe   bool // for nodes that start
	busy      bool // probes are skipped
	otherSite bool // has the known machines
	strangers int
}

// rules choose what protects the leases.
type rules struct {
	// silent machines answer no probe, so only shares and hellos keep nodes apart. No node then loses what
	// it knows: none is powered off while its leases last, and a restart keeps its state.
	silent   bool
	careless mistake
}

// mistake is a plausible bug in the code, which the model must catch.
type mistake string

const (
	hearsNoHello mistake = "a node does not hear the others on its wire"
	skipsProbes  mistake = "a node takes every address for unused"
)

type hold struct {
	mac   string
	until time.Time
}

type lateCommand struct {
	c  fleet.Command
	at time.Time
}

// modelNode is one node.
type modelNode struct {
	m        *model
	id       string
	addr     netip.Addr
	member   bool
	off      bool
	group    int // those of one group reach each other
	state    *fleet.State
	applied  int
	heard    time.Time
	disk     map[string]lease.Lease
	server   *Server
	r        *responder
	known    *fleet.Pool // of which blocks are
	blocks   []lease.PoolBlock
	share    lease.Share
	sharedAt int // applied+1 when share was worked out
}

// modelMachine is one machine.
type modelMachine struct {
	mac    string
	hw     net.HardwareAddr
	addr   netip.Addr
	until  time.Time
	server netip.Addr
	known  bool
}

func (m *model) chance(percent float64) bool { return m.r.Float64()*100 < percent }

// start starts the node's process, with the disk as it was left.
func (n *modelNode) start() {
	clock := func() time.Time { return n.m.now }
	book := lease.New(clock, func(l lease.Lease, previous string, done func(error)) {
		delete(n.disk, previous)
		n.disk[l.MAC] = l
		done(nil)
	}, slices.Collect(maps.Values(n.disk))...)
	n.startWith(book)
}

func (n *modelNode) startWith(book *lease.Store) {
	clock := book.Now
	n.heard = time.Time{}
	n.server = &Server{
		running: map[string]*openInterface{},
		cfg:     Config{NodeID: n.id, BootPort: 80, Fleet: n, Peers: n, Log: slog.New(slog.DiscardHandler), Now: clock},
		leases:  book, reserved: noReservations(n, book), events: event.NewLog(1, 1, nil),
	}
	n.server.drops = newDropLog(n.server.events, n.server.cfg)
	in := Interface{Name: "br0", Mode: ModeDHCP, Range: modelRange, NoProbe: n.m.noProbe}
	port, err := n.server.Attach(Wire{
		Interface: in, Addr: netip.PrefixFrom(n.addr, 24), MAC: net.HardwareAddr{2, 0, 0, 0, 0, 1}, Broadcast: n.broadcast, Probe: n.m.probe,
	})
	if err != nil {
		n.m.t.Fatal(err)
	}
	n.r = port.r
	n.r.neighbors.sleep = func(context.Context, time.Duration) {} // answers come at once
	n.r.neighbors.tick()
}

func noReservations(f Fleet, book *lease.Store) *reservations {
	r, _ := reserve(f, nil, nil, book, book.Now) // an empty list is valid
	return r
}

func (m *model) running() []*modelNode {
	return slices.DeleteFunc(slices.Clone(m.nodes), func(n *modelNode) bool { return n.off })
}

func (n *modelNode) broadcast(packet []byte) {
	for _, o := range n.m.nodes {
		if o != n && !o.off && n.m.careless != hearsNoHello {
			o.r.neighbors.hear(packet)
		}
	}
}

func (m *model) probe(_ context.Context, a netip.Addr) string {
	if m.busy {
		return notProbed
	}
	if h := m.holds[a]; !m.silent && m.careless != skipsProbes && m.now.Before(h.until) {
		return h.mac
	}
	return ""
}

// pass lets time pass. Of the hellos in between, only the first and the last are sent.
func (m *model) pass(d time.Duration) {
	running := m.running()
	for _, n := range running {
		n.r.neighbors.tick()
	}
	m.now = m.now.Add(d)
	for _, n := range running {
		for _, o := range n.r.neighbors.segments.Load().all[0].signed {
			if slices.ContainsFunc(running, func(r *modelNode) bool { return r.id == o.node }) {
				o.heard = o.heard.Add(d)
			}
		}
	}
	for _, n := range running {
		n.r.neighbors.tick()
	}
}

// The node as its responder's Fleet and Peers.

func (n *modelNode) Decide(context.Context, Machine) Decision            { return Decision{Action: pxe.BootLocal} }
func (n *modelNode) BootServed(context.Context, Machine, Decision) error { return nil }
func (n *modelNode) Nodes(netip.AddrPort) []string                       { return nil }
func (n *modelNode) Addresses() []netip.Addr                             { return nil }
func (n *modelNode) Taken(a netip.Addr) bool                             { return n.state.MachineByAddress(a.String()) != nil }

func (n *modelNode) AtOtherSite(netip.Addr) bool { return n.m.otherSite }

func (n *modelNode) HearSoon() {}

func (n *modelNode) Share(netip.Prefix) lease.Share {
	if n.sharedAt != n.applied+1 {
		n.sharedAt = n.applied + 1
		n.share = lease.ShareOf(n.id, n.pool(), n.heard)
		n.share.Spare, n.share.Sole = lease.SpareOf(n.id, modelRange, n.pool(), func(other string) lease.Relation {
			if n.state.Sharing(n.id, other, netip.MustParsePrefix(modelNetwork)) == fleet.SharingSame {
				return lease.Sharing
			}
			return lease.Unmet
		})
	}
	n.share.Heard = n.heard
	return n.share
}

func (n *modelNode) Answering(netip.Prefix, Mode) (self string, alive []string) {
	// Its view of which peers are alive may be wrong.
	for _, o := range n.m.nodes {
		if o == n || n.m.chance(70) {
			alive = append(alive, o.id)
		}
	}
	return n.id, alive
}

func (n *modelNode) Address(mac string) (netip.Addr, bool) {
	if k := n.state.MachineByMAC(mac); k != nil {
		a, err := netip.ParseAddr(k.AddressOf(mac))
		return a, err == nil
	}
	return netip.Addr{}, false
}

// pool is the network's pool as the node knows it.
func (n *modelNode) pool() []lease.PoolBlock {
	p := n.state.Pool(modelNetwork)
	if p == nil || p == n.known {
		return n.blocks
	}
	var out []lease.PoolBlock
	for _, b := range p.Blocks {
		pb := lease.PoolBlock{Range: lease.Range{First: netip.MustParseAddr(b.First), Last: netip.MustParseAddr(b.Last)}, Owner: b.Owner, Wanted: b.Wanted}
		if !b.FreedAt.IsZero() {
			pb.Owner = ""
		}
		out = append(out, pb)
	}
	n.known, n.blocks = p, out
	return out
}

// catchUp applies the next n entries of the log.
func (n *modelNode) catchUp(entries int) {
	for ; entries > 0 && n.applied < len(n.m.log); entries-- {
		n.applied++
		n.state.Apply(uint64(n.applied), n.m.log[n.applied-1]) //nolint:errcheck // a refusal is the same everywhere
	}
}

// quorum reports whether the node is with a majority of the members.
func (n *modelNode) quorum() bool {
	with, all := 0, 0
	for _, o := range n.m.nodes {
		if !o.member {
			continue
		}
		all++
		if o.group == n.group {
			with++
		}
	}
	return n.member && !n.m.noQuorum && 2*with > all
}

// agree puts a command into the log.
func (m *model) agree(c fleet.Command) error {
	m.log = append(m.log, c)
	_, _, err := m.truth.Apply(uint64(len(m.log)), c)
	if len(m.log)%100 == 0 {
		var b bytes.Buffer
		if err := m.truth.Snapshot().Write(&b); err != nil {
			m.t.Fatal(err)
		}
		m.saved[len(m.log)] = b.Bytes()
	}
	return err
}

// propose is what a node does with a command: it may work, be refused, or end
// without an answer, and then the command may be agreed on anyway, later.
func (n *modelNode) propose(b fleet.Body) error {
	c := fleet.Command{At: n.m.now, Body: b}
	switch {
	case !n.quorum():
		return fmt.Errorf("cut off")
	case !n.m.calm && n.m.chance(5):
		n.m.late = append(n.m.late, lateCommand{c, n.m.now.Add(time.Duration(n.m.r.IntN(10_000)) * time.Millisecond)})
		return fmt.Errorf("no answer")
	}
	err := n.m.agree(c)
	n.catchUp(len(n.m.log))
	return err
}

// verify makes sure that the node knows everything.
func (n *modelNode) verify() {
	if n.quorum() {
		n.catchUp(len(n.m.log))
		n.heard = n.m.now
	}
}

// keep is one pass of the loop that maintains the node's share.
func (n *modelNode) keep() {
	n.verify()
	places := n.server.Yield(n.id, n.pool())
	if len(places) > 0 {
		_ = n.propose(fleet.YieldPool{NodeID: n.id, Network: modelNetwork, Blocks: places})
	}
	var free []int
	if p := n.state.Pool(modelNetwork); p != nil {
		for i, b := range p.Blocks {
			if b.Free(n.m.now) && !n.server.Contested(n.r.link.subnet, n.pool()[i].Range) {
				free = append(free, i)
			}
		}
	}
	if len(free) > 0 {
		_ = n.propose(fleet.TakePool{NodeID: n.id, Network: modelNetwork, Blocks: free})
	}
	if n.m.chance(5) {
		n.claim()
	}
	for _, o := range n.server.Listening()[0].Neighbors {
		if o.Present && n.state.Node(o.NodeID) != nil && n.state.Sharing(n.id, o.NodeID, o.Subnet) != fleet.SharingSame {
			_ = n.propose(fleet.NoteSharing{NodeID: n.id, Subnet: modelNetwork, OtherID: o.NodeID, OtherSubnet: modelNetwork, Sharing: fleet.SharingSame})
		}
	}
}

func (n *modelNode) claim() {
	_ = n.propose(fleet.ClaimPool{NodeID: n.id, Network: modelNetwork, First: modelRange.First.String(), Last: modelRange.Last.String()})
}

// restart restarts the node's process. It may have to replay everything since its last snapshot.
func (n *modelNode) restart() {
	n.off = false
	if n.m.silent || n.m.calm {
		n.start()
		return
	}
	n.sharedAt = 0
	at := 0
	for length := range n.m.saved {
		if length <= n.applied && length > at && n.m.chance(50) {
			at = length
		}
	}
	n.state, n.applied, n.known, n.blocks = fleet.NewState(), at, nil, nil
	if at > 0 {
		s, err := fleet.Restore(bytes.NewReader(n.m.saved[at]))
		if err != nil {
			n.m.t.Fatal(err)
		}
		n.state = s
	}
	n.start()
}

// join adds a node.
func (m *model) join() {
	m.named++
	n := &modelNode{m: m, id: fmt.Sprintf("n%d", m.named), addr: netip.AddrFrom4([4]byte{10, 77, 0, byte(100 + m.named%100)}),
		member: true, state: fleet.NewState(), disk: map[string]lease.Lease{}}
	m.nodes = append(m.nodes, n)
	record := fleet.Node{ID: n.id, Name: n.id, Networks: []string{modelNetwork}}
	if err := m.agree(fleet.Command{At: m.now, Body: fleet.PutNode{Node: record}}); err != nil {
		m.t.Fatal(err)
	}
	n.catchUp(len(m.log))
	n.start()
}

// leave removes a node, which need not notice: it goes on as if it were cut off.
func (m *model) leave() {
	var members []*modelNode
	for _, n := range m.nodes {
		if n.member {
			members = append(members, n)
		}
	}
	i := slices.IndexFunc(members, (*modelNode).quorum)
	if len(members) < 2 || i < 0 {
		return
	}
	gone := members[m.r.IntN(len(members))]
	if gone == members[i] || members[i].propose(fleet.RemoveNode{ID: gone.id, By: "anna"}) != nil {
		return
	}
	gone.member = false
}

// scrap powers off the first of the removed nodes for good.
func (m *model) scrap() {
	i := slices.IndexFunc(m.nodes, func(n *modelNode) bool { return !n.member })
	if i < 0 {
		return
	}
	m.nodes = slices.Delete(m.nodes, i, i+1)
	if m.silent {
		m.pass(LeaseMost)
	}
}

// world is what happens besides machines.
func (m *model) world() {
	switch {
	case m.chance(70):
		m.pass(time.Duration(m.r.IntN(20_000)) * time.Millisecond)
	case m.chance(5):
		m.pass(time.Duration(m.r.IntN(90)) * time.Minute)
	case m.chance(0.5):
		m.pass(time.Duration(m.r.IntN(30)) * time.Hour)
	}
	m.late = slices.DeleteFunc(m.late, func(l lateCommand) bool {
		if m.now.Before(l.at) {
			return false
		}
		_ = m.agree(l.c)
		return true
	})
	n := m.nodes[m.r.IntN(len(m.nodes))]
	switch {
	case n.off:
		if m.chance(1) {
			n.restart()
		}
	case m.chance(10):
		n.keep()
	case m.chance(10):
		if n.quorum() {
			n.catchUp(1 + m.r.IntN(5))
		}
	case m.chance(0.5):
		whole := m.chance(50)
		for _, n := range m.nodes {
			n.group = 0
			if !whole {
				n.group = m.r.IntN(3)
			}
		}
	case m.chance(0.1):
		n.restart()
	case m.chance(0.1):
		n.off = !m.silent
	case m.chance(0.1) && len(m.nodes) < 5:
		m.join()
	case m.chance(0.2):
		m.leave()
	case m.chance(0.2):
		m.scrap()
	}
}

func emptyModel(t *testing.T, r *rand.Rand, rules rules) *model {
	m := &model{t: t, r: r, now: time.Unix(1_700_000_000, 0).UTC(), truth: fleet.NewState(), saved: map[int][]byte{},
		holds: map[netip.Addr]hold{}, replies: map[string]int{}, rules: rules}
	if err := m.agree(fleet.Command{At: m.now, Body: fleet.RaiseLevel{Level: fleet.Level}}); err != nil {
		t.Fatal(err)
	}
	return m
}

func newModel(t *testing.T, r *rand.Rand, rules rules) *model {
	m := emptyModel(t, r, rules)
	for i := range modelMachines {
		hw := net.HardwareAddr{0x52, 0x54, 0, 0, 1, byte(i)}
		m.machines = append(m.machines, &modelMachine{mac: hw.String(), hw: hw})
	}
	for range 1 + r.IntN(3) {
		m.join()
	}
	for _, n := range m.nodes {
		n.verify()
		n.claim()
	}
	return m
}
