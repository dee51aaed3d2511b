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
// as TCP roughly does. Speeds are in bytes a second and times in seconds.
type rack struct {
	t     testing.TB
	swarm *swarm
	node  *host
	hosts []*host
	rng   *rand.Rand

	now     float64
	bytes   float64 // of the image
	crossed float64 // bytes that came into a network from outside
	// blocked says whether packets between two machines are dropped.
	blocked func(from, to *host) bool
	// failOver is when another node takes over.
	failOver float64
	// The line of the network called "far", in each direction.
	toFar, fromFar link
}

const (
	wireSpeed = 2.5e6
	roundTrip = 0.01
	streams   = 4 // the most lanes that an agent opens with such round trips
	stallTime = 5 // an agent gives up on a silent source
)

type link struct {
	speed, left float64
	flows       int
}

type host struct {
	addr     netip.AddrPort
	network  string
	up, down link
	starts   float64
	dies     float64 // 0: never
	lies     bool
	slows    float64 // when its link drops to a tenth; 0: never

	state wire.SwarmState
	lanes [wire.MaxLanes]lane
	open  int
	sent  float64
	done  float64
	left  bool // it has restarted
}

func (h *host) setSpeed(share float64) { h.up.speed, h.down.speed = share*wireSpeed, share*wireSpeed }

type lane struct {
	asked *request
	owes  bool // a request, which ends its last transfer
	bad   []wire.BadChunk

	source      wire.ChunkSource
	from, to    *host
	began, fed  float64
	left, speed float64
	ready       link // what the source can send in this step
	path        []*link
}

// sizesOf is a node's chunks.
type sizesOf map[string]int

func (s sizesOf) PackedSize(name string) int { return s[name] }
func (s sizesOf) Holds(name string) bool     { return s[name] > 0 }

// newRack has an image shaped like Debian's: an incompressible initramfs, a few almost empty chunks, and
// the rest packed to about a third.
func newRack(t testing.TB, machines int, seed uint64) *rack {
	r := &rack{t: t, rng: rand.New(rand.NewPCG(seed, 0)), blocked: func(_, _ *host) bool { return false }}
	var man wire.Manifest
	sizes := sizesOf{}
	for c := range 160 {
		name := fmt.Sprint(c)
		switch man.Chunks = append(man.Chunks, name); {
		case c < 6 || c >= 153:
			sizes[name] = 10e3 + r.rng.IntN(200e3)
		case c < 15:
			sizes[name] = wire.ChunkBytes
		default:
			sizes[name] = 700e3 + r.rng.IntN(1200e3)
		}
		r.bytes += float64(sizes[name])
	}
	r.swarm = newSwarm(newImage(man, sizes), slog.New(slog.DiscardHandler))
	r.node = &host{network: "node", up: link{speed: wireSpeed}}
	for i := range machines {
		r.hosts = append(r.hosts, &host{
			addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 1),
			up:   link{speed: wireSpeed}, down: link{speed: wireSpeed}, starts: r.rng.Float64() / 4, open: 1,
			state: wire.SwarmState{Port: 1, Wants: slices.Clone(r.swarm.image.data)},
		})
	}
	return r
}

// limit is the time that one machine needs at the speed of the wire.
func (r *rack) limit() float64 { return r.bytes / wireSpeed }

func (r *rack) clock() time.Time { return time.Unix(1, int64(r.now*1e9)) }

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
		for _, h := range append([]*host{r.node}, r.hosts...) {
			if h.slows > 0 && r.now >= h.slows {
				h.setSpeed(0.1)
			}
		}
		r.swarm.deal(r.clock())
		r.eachLane(r.ask)
		r.eachLane(r.hear)
		r.advance()
	}
	for _, h := range watched {
		took = max(took, h.done-h.starts)
	}
	return took / r.limit(), r.node.sent / r.bytes
}

func (r *rack) eachLane(do func(*host, int)) {
	for _, h := range r.hosts {
		for i := 0; i < len(h.lanes) && r.alive(h); i++ {
			do(h, i)
		}
	}
}

func (r *rack) ask(h *host, i int) {
	l := &h.lanes[i]
	idle := i >= h.open || h.state.Wants.Len() == 0
	if h.state.Done {
		idle, l.owes = i > 0, false
	}
	if l.asked != nil || l.from != nil || idle && !l.owes {
		return
	}
	task := h.addr.String()
	m := r.swarm.find(func(m *member) bool { return m.task == task })
	if m == nil {
		m = r.swarm.join(task, "key", h.network)
	}
	h.state.Seq++
	state := h.state
	state.Lane, state.Has, state.Wants = i, slices.Clone(state.Has), slices.Clone(state.Wants)
	*l = lane{asked: r.swarm.ask(m, h.addr.Addr(), state, l.bad, r.clock()), began: r.now}
	r.swarm.deal(r.clock())
}

func (r *rack) hear(h *host, i int) {
	l := &h.lanes[i]
	if l.asked != nil && r.now-l.began > hold.Seconds() {
		r.swarm.timeOut(l.asked)
	}
	if l.asked == nil || len(l.asked.answer) == 0 {
		return
	}
	a := <-l.asked.answer
	l.asked, h.open, h.left = nil, min(a.Lanes, streams), h.state.Done && i == 0 && !a.Stay
	if a.Source != nil {
		source := *a.Source
		if !h.state.Wants.Contains(source.Index) {
			r.t.Fatalf("%v is given chunk %d, which it does not want", h.addr, source.Index)
		}
		h.state.Wants.Remove(source.Index)
		*l = lane{source: source, from: r.node, to: h, began: r.now, fed: r.now, left: float64(r.swarm.image.sizes[source.Index])}
		if at, ok := wire.NeighbourOf(source.URL); ok {
			l.from = r.hosts[slices.IndexFunc(r.hosts, func(o *host) bool { return o.addr == at })]
		}
		l.path = []*link{&l.from.up, &h.down, &l.ready}
		switch {
		case l.from.network == h.network:
		case h.network == "far":
			l.path = append(l.path, &r.toFar)
		case l.from.network == "far":
			l.path = append(l.path, &r.fromFar)
		}
	}
}

// advance moves bytes for one step of time.
func (r *rack) advance() {
	const step = 2 * roundTrip
	var flows []*lane
	r.eachLane(func(h *host, i int) {
		switch l := &h.lanes[i]; {
		case l.from == nil || r.now < l.began+2*roundTrip:
		case r.now > l.fed+stallTime, l.source.WithinMS > 0 && r.now > l.began+float64(l.source.WithinMS)/1000:
			l.fail(false)
		case l.from == r.node || r.alive(l.from) && !r.blocked(l.from, h):
			if l.ready = (link{speed: r.ready(l) / step}); l.ready.speed > 1 {
				flows = append(flows, l)
			}
		}
	})
	shareLinks(slices.Clone(flows))
	r.now += step
	for _, l := range flows {
		n := min(l.left, l.speed*step)
		l.left, l.fed = l.left-n, r.now
		l.from.sent += n
		if l.from.network != l.to.network {
			r.crossed += n
		}
		switch h := l.to; {
		case l.left > 1:
		case l.from.lies:
			l.fail(true)
		default:
			h.state.Has.Add(l.source.Index)
			if *l = (lane{owes: true}); h.state.Has.Len() == r.swarm.image.data.Len() {
				h.done, h.state.Done = r.now, true
			}
		}
	}
}

func (l *lane) fail(wrong bool) {
	l.to.state.Wants.Add(l.source.Index)
	*l = lane{owes: true, bad: []wire.BadChunk{{Index: l.source.Index, URL: l.source.URL, Wrong: wrong}}}
}

// shareLinks sets the speeds: the flows of the most crowded link get equal shares of it, and so on.
func shareLinks(flows []*lane) {
	for _, l := range flows {
		for _, k := range l.path {
			k.left = k.speed
			k.flows++
		}
	}
	share := func(l *lane) float64 {
		least := math.Inf(1)
		for _, k := range l.path {
			least = min(least, k.left/float64(k.flows))
		}
		return least
	}
	for len(flows) > 0 {
		least := math.Inf(1)
		for _, l := range flows {
			least = min(least, share(l))
		}
		flows = slices.DeleteFunc(flows, func(l *lane) bool {
			if share(l) > least*1.0001 {
				return false
			}
			l.speed = least
			for _, k := range l.path {
				k.left -= least
				k.flows--
			}
			return true
		})
	}
}

// ready is how many more bytes the source has verified.
func (r *rack) ready(l *lane) float64 {
	if l.from == r.node || l.from.state.Has.Contains(l.source.Index) {
		return l.left
	}
	size := float64(r.swarm.image.sizes[l.source.Index])
	for i := range l.from.lanes {
		if o := &l.from.lanes[i]; o.from != nil && o.source.Index == l.source.Index && !o.from.lies {
			return math.Floor((size-o.left)/wire.PieceBytes)*wire.PieceBytes - (size - l.left)
		}
	}
	return 0
}
