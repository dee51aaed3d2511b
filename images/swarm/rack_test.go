package swarm

import (
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// rack runs a swarm in simulated time. Links are full duplex, and transfers share them max-min fairly,
// as TCP roughly does. Machines verify, unpack and write in no time. Speeds are in bytes a second and
// times in seconds.
type rack struct {
	model
	t      testing.TB
	swarm  *swarm
	node   *host
	dealer dealer
	hosts  []*host
	rng    *rand.Rand

	now     float64
	bytes   float64 // of the image
	crossed float64 // bytes that came into a network from outside
	flows   []*get  // that move bytes in this step
	// blocked says whether packets between two machines are dropped.
	blocked func(from, to *host) bool
	// failOver is when another node takes over.
	failOver float64
	// The line of the network called "far", in each direction.
	toFar, fromFar link
}

// model is what racks can differ in.
type model struct {
	speed     float64 // of each link
	roundTrip float64
	step      float64 // of the simulation; a piece crosses one link in each
	spread    float64 // within which the machines start
	copies    int     // of Debian that make the image
	cost      Cost
}

// slowLinks is like the racks of "make bench-rack", where the node's work does not matter.
var slowLinks = model{speed: wireSpeed, roundTrip: 0.01, step: 0.02, spread: 0.25, copies: 1, cost: Cost{Cores: 2}}

// fastLinks is a data centre. Its round trip of 0.2 ms is that of a few switches and two kernels.
func fastLinks(gbit float64, copies int, cost Cost) model {
	speed := gbit * 125e6 / tcpHeaders
	return model{speed: speed, roundTrip: 200e-6, step: max(100e-6, wire.PieceBytes/speed), spread: 0.01, copies: copies, cost: cost}
}

const (
	tcpHeaders = 1514.0 / 1448 // bytes on a link for each one of a chunk
	wireSpeed  = 2.5e6
	streams    = 4 // the most lanes that an agent opens with such round trips
	stallTime  = 5 // an agent gives up on a silent source
	runStreams = 2 // chunks of a run that an agent receives at once
	instant    = 1e-9
)

type host struct {
	addr     netip.AddrPort
	task     string
	network  string
	up, down link
	starts   float64
	dies     float64 // 0: never
	lies     bool
	slows    float64 // when its link drops to a tenth; 0: never
	released bool    // its agent takes one chunk from each answer, and reports no times

	state  wire.SwarmState
	wanted int // the length of state.Wants
	lanes  [streams]lane
	open   int
	sent   float64
	done   float64
	left   bool // it has restarted
}

func (h *host) setSpeed(share float64) { h.up.speed, h.down.speed = share*wireSpeed, share*wireSpeed }

type lane struct {
	asking  bool
	leaving bool     // it asks whether to stay
	asked   *request // once the node has taken it in
	owes    bool     // a request, which ends its last transfer
	bad     []wire.BadChunk
	took    float64

	from, to        *host
	began, deadline float64
	then            []int // chunks of its run that it has not begun
	gets            [runStreams]get
	path            []*link
}

// get is one chunk on its way.
type get struct {
	*lane       // nil if there is none
	chunk       int
	fed         float64
	flowsAt     float64 // when the source's first bytes can be here
	size, left  float64
	ready, rate float64 // what the source could send in this step, and what it does
}

// sizesOf is a node's chunks.
type sizesOf map[string]int

func (s sizesOf) PackedSize(name string) int { return s[name] }
func (s sizesOf) Holds(name string) bool     { return s[name] > 0 }

// DebianSizes is the packed chunks of an image shaped like Debian's: an incompressible initramfs, a few almost
// empty chunks, and the rest packed to about a third.
func DebianSizes(rng *rand.Rand) (sizes []int) {
	for c := range 160 {
		switch {
		case c < 6 || c >= 153:
			sizes = append(sizes, 10e3+rng.IntN(200e3))
		case c < 15:
			sizes = append(sizes, wire.ChunkBytes)
		default:
			sizes = append(sizes, 600e3+rng.IntN(1170e3))
		}
	}
	return sizes
}

func newRack(t testing.TB, like model, machines int, seed uint64) *rack {
	r := &rack{model: like, t: t, rng: rand.New(rand.NewPCG(seed, 0)), blocked: func(_, _ *host) bool { return false }}
	var man wire.Manifest
	sizes := sizesOf{}
	for c, size := range slices.Repeat(DebianSizes(r.rng), like.copies) {
		name := fmt.Sprintf("%064d", c)
		man.Chunks = append(man.Chunks, name)
		sizes[name] = size
		r.bytes += float64(size)
	}
	r.swarm = newSwarm(newImage(man, sizes), slog.New(slog.DiscardHandler))
	r.node = &host{network: "node", up: link{speed: like.speed}}
	r.dealer.cores = make([]float64, like.cost.Cores-1)
	for i := range machines {
		addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 1)
		r.hosts = append(r.hosts, &host{
			addr: addr, task: addr.String(),
			up: link{speed: like.speed}, down: link{speed: like.speed}, starts: r.rng.Float64() * like.spread, open: 1,
			state: wire.SwarmState{Port: 1, Wants: slices.Clone(r.swarm.image.data)}, wanted: len(man.Chunks),
		})
	}
	return r
}

// hostAt is the machine with an address.
func (r *rack) hostAt(at netip.AddrPort) *host {
	ip := at.Addr().As4()
	return r.hosts[int(ip[2])<<8|int(ip[3])]
}

// limit is the time that one machine needs at the speed of the wire.
func (r *rack) limit() float64 { return r.bytes / r.speed }

func clock(seconds float64) time.Time { return time.Unix(1, int64(seconds*1e9)) }

func (r *rack) alive(h *host) bool {
	return r.now >= h.starts && (h.dies == 0 || r.now < h.dies) && !h.left
}

// run ends when the given machines have the image. It returns the longest time that one took, in limits,
// and what the node sent, in images.
func (r *rack) run(watched []*host) (took, sent float64) {
	for slices.ContainsFunc(watched, func(h *host) bool { return h.done == 0 }) {
		if r.now > 40*r.limit() {
			for _, m := range r.swarm.members {
				r.t.Logf("%s: has %d, wants %d, lanes %v, %+v", m.task, m.has.Len(), m.wants.Len(), m.lanes, m.health)
			}
			r.t.Fatal("the machines never finish")
		}
		if r.failOver > 0 && r.now >= r.failOver {
			r.swarm.remove(func(*member) bool { return true })
			r.failOver = 0
		}
		r.slowDown(r.node)
		r.work()
		r.flows = r.flows[:0]
		for _, h := range r.hosts {
			r.slowDown(h)
			for i := 0; i < len(h.lanes) && r.alive(h); i++ {
				r.turn(h, i)
			}
		}
		r.advance()
	}
	for _, h := range watched {
		took = max(took, h.done-h.starts)
	}
	return took / r.limit(), r.node.sent / r.bytes
}

func (r *rack) slowDown(h *host) {
	if h.slows > 0 && r.now >= h.slows {
		h.setSpeed(0.1)
	}
}

// turn lets a lane do what is due.
func (r *rack) turn(h *host, i int) {
	l := &h.lanes[i]
	if l.asked != nil {
		r.hear(h, i)
	}
	switch {
	case l.asking, h.left:
	case l.from == nil:
		r.ask(h, i)
	default:
		for k := range l.gets {
			r.fetch(&l.gets[k])
		}
	}
}

// fetch finds what a source can send in this step.
func (r *rack) fetch(g *get) {
	switch {
	case g.lane == nil || r.now < g.flowsAt-instant:
	case r.now > g.fed+stallTime || r.now > g.deadline:
		r.fail(g, false)
	case g.from == r.node || r.alive(g.from) && !r.blocked(g.from, g.to):
		g.ready = r.ready(g) / r.step
		if g.ready > 1 {
			r.flows = append(r.flows, g)
		}
	}
}

func (r *rack) ask(h *host, i int) {
	l := &h.lanes[i]
	idle := i >= h.open || h.wanted == 0
	if h.state.Done {
		idle, l.owes = i > 0, false
	}
	if idle && !l.owes {
		return
	}
	h.state.Seq++
	state := h.state
	state.Lane, state.Has, state.Wants = i, slices.Clone(state.Has), slices.Clone(state.Wants)
	if !h.released {
		state.Run, state.TookUS = wire.MaxRun, int64(l.took*1e6)
	}
	r.send(question{h: h, state: state, bad: l.bad})
	*l = lane{asking: true, leaving: state.Done, began: r.now}
}

func (r *rack) hear(h *host, i int) {
	l := &h.lanes[i]
	if r.now-l.began > hold.Seconds() {
		r.swarm.timeOut(l.asked)
	}
	if !l.asked.answered {
		return
	}
	a := <-l.asked.answer
	h.open, h.left = min(a.Lanes, streams), l.leaving && !a.Stay
	*l = lane{}
	heard := r.answer(len(a.Then))
	if a.Source == nil {
		return
	}
	run := append([]int{a.Source.Index}, a.Then...)
	for _, c := range run {
		if !h.state.Wants.Contains(c) || h.released && c != a.Source.Index {
			r.t.Fatalf("%v is given chunk %d, which it does not want", h.addr, c)
		}
		h.state.Wants.Remove(c)
		h.wanted--
	}
	*l = lane{then: run, from: r.node, to: h, began: heard, deadline: math.Inf(1)}
	if a.neighbour.IsValid() {
		l.from = r.hostAt(a.neighbour)
		l.deadline = heard + float64(a.Source.WithinMS)/1000
	}
	for k := range l.gets {
		r.begin(l, &l.gets[k], heard)
	}
	l.path = []*link{&l.from.up, &h.down}
	switch {
	case l.from.network == h.network:
	case h.network == "far":
		l.path = append(l.path, &r.toFar)
	case l.from.network == "far":
		l.path = append(l.path, &r.fromFar)
	}
}

// begin has a lane ask its source for the next chunk of its run, if there is one.
func (r *rack) begin(l *lane, g *get, at float64) {
	*g = get{}
	if len(l.then) > 0 {
		size := float64(r.swarm.image.sizes[l.then[0]])
		*g = get{lane: l, chunk: l.then[0], fed: at, flowsAt: at + r.roundTrip, size: size, left: size}
		l.then = l.then[1:]
	}
}

// advance moves bytes for one step of time.
func (r *rack) advance() {
	speed := r.node.up.speed
	r.node.up.speed -= r.dealer.sendAnswers(speed*r.step) / r.step
	shareLinks(r.flows)
	r.node.up.speed = speed
	r.now += r.step
	for _, g := range r.flows {
		n := min(g.left, g.rate*r.step)
		g.left, g.fed = g.left-n, r.now
		g.from.sent += n
		if g.from.network != g.to.network {
			r.crossed += n
		}
		switch {
		case g.left > 1:
		case g.from.lies:
			r.fail(g, true)
		default:
			g.to.state.Has.Add(g.chunk)
			r.end(g)
		}
	}
}

// end goes on to the next chunk of the run, or to the lane's next request.
func (r *rack) end(g *get) {
	l, h := g.lane, g.to
	r.begin(l, g, r.now)
	if l.gets != [runStreams]get{} {
		return
	}
	*l = lane{owes: true, bad: l.bad, took: r.now - l.began}
	if h.state.Has.Len() == r.swarm.image.data.Len() {
		h.done, h.state.Done = r.now, true
	}
}

// fail gives the chunk back, and the rest of its run.
func (r *rack) fail(g *get, wrong bool) {
	for _, c := range append([]int{g.chunk}, g.then...) {
		g.to.state.Wants.Add(c)
		g.to.wanted++
	}
	bad := wire.BadChunk{Index: g.chunk, Wrong: wrong}
	if g.from != r.node {
		bad.URL = wire.NeighbourURL(g.from.addr, "name", "ticket")
	}
	g.then, g.bad = nil, append(g.bad, bad)
	r.end(g)
}

// ready is how many more bytes the source has verified.
func (r *rack) ready(g *get) float64 {
	if g.from == r.node || g.from.state.Has.Contains(g.chunk) {
		return g.left
	}
	for i := range g.from.lanes {
		for k := range runStreams {
			if in := &g.from.lanes[i].gets[k]; in.chunk == g.chunk && in.lane != nil && !in.from.lies {
				return math.Floor((g.size-in.left)/wire.PieceBytes)*wire.PieceBytes - (g.size - g.left)
			}
		}
	}
	return 0
}
