package netboot

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/netboot/internal/limits"
	"github.com/lpmos/lpmos/netboot/internal/socket"
	"github.com/lpmos/lpmos/netboot/lease"
	"github.com/lpmos/lpmos/netboot/rollcall"
)

// A host may use an address in the range without a lease: a printer with a static address, a client of
// the previous server. So an address that is new to a machine is probed first (RFC 5227).

const (
	arpWait    = 300 * time.Millisecond // for an answer; EDK2 collects offers for 4 s, iPXE asks again after 1 s
	arpAgain   = 120 * time.Millisecond // one lost frame is no proof
	arpGood    = time.Minute            // how long an address counts as free
	arpAtOnce  = 64                     // probes at a time
	arpASecond = 100                    // beyond these limits, offers skip the probe: a DHCP flood must not become an ARP flood
	arpWaiters = 128                    // DISCOVERs that may wait for a probe
	arpKept    = 1024                   // answers remembered
	arpTries   = 8                      // addresses tried for one DISCOVER
	spareTries = 64                     // the same beyond the share, where a removed node's clients are expected
)

// notProbed takes the place of the card when a probe was skipped.
const notProbed = "not probed"

// Why no address is offered.
var (
	errNoAddress  = errors.New("no free addresses")
	errProbesBusy = errors.New("too many address conflict checks are in progress")
)

// prober checks whether addresses are in use: by ARP locally, by ping behind relays (probe_icmp.go).
type prober struct {
	kind  string // "arp" or "echo", the prefix of its counters
	link  link
	send  func(addr netip.Addr) error // asks once
	heard func(netip.Addr)            // if set, is told every address that is in use
	wait  time.Duration
	again time.Duration
	stats *counters
	log   *slog.Logger
	now   func() time.Time

	heardARP func(sender rollcall.ARPSender, isReply bool) // if set, is told of every ARP packet from another host

	mu     sync.Mutex
	rate   limits.RateLimit
	asking map[netip.Addr]*arpQuestion
	free   map[netip.Addr]time.Time // when nobody answered
}

// arpQuestion is a running probe, which several requests may wait for.
type arpQuestion struct {
	done chan struct{} // closed when it is known
	card string        // who uses the address; empty if nobody does
}

func newProber(kind string, l link, stats *counters, log *slog.Logger, now func() time.Time) *prober {
	return &prober{kind: kind, link: l, stats: stats, log: log, now: now,
		asking: map[netip.Addr]*arpQuestion{}, free: map[netip.Addr]time.Time{}}
}

// newARPProber asks by ARP.
func newARPProber(l link, send func([]byte, net.HardwareAddr) error, stats *counters, log *slog.Logger, now func() time.Time) *prober {
	p := newProber("arp", l, stats, log, now)
	p.wait, p.again = arpWait, arpAgain
	p.send = func(addr netip.Addr) error { return send(arpProbe(l.mac, addr), broadcastCard) }
	return p
}

// ask probes an address and returns the MAC that uses it, "" if it is free, or notProbed.
func (p *prober) ask(ctx context.Context, addr netip.Addr) (card string) {
	p.mu.Lock()
	if at, ok := p.free[addr]; ok && p.now().Sub(at) < arpGood {
		p.mu.Unlock()
		return ""
	}
	q, running := p.asking[addr]
	if !running {
		if len(p.asking) >= arpAtOnce || !p.rate.Allow(p.now(), time.Second, arpASecond) {
			p.mu.Unlock()
			p.stats.add(p.kind + ".not asked")
			return notProbed
		}
		q = &arpQuestion{done: make(chan struct{})}
		p.asking[addr] = q
	}
	p.mu.Unlock()
	if !running {
		go p.question(addr, q)
	}
	select {
	case <-q.done:
	case <-ctx.Done():
		return notProbed
	}
	return q.card
}

// question asks twice and waits.
func (p *prober) question(addr netip.Addr, q *arpQuestion) {
	p.stats.add(p.kind + ".asked")
	end, again := time.After(p.wait), time.After(p.again)
	for {
		if err := p.send(addr); err != nil {
			p.stats.add(p.kind + ".send failed")
			p.log.Debug("could not probe an address", "interface", p.link.Name, "addr", addr, "err", err)
		}
		select {
		case <-again:
			continue
		case <-q.done:
			return
		case <-end:
		}
		p.answer(addr, "")
		return
	}
}

// answer ends a question.
func (p *prober) answer(addr netip.Addr, card string) {
	if card != "" && p.heard != nil {
		p.heard(addr)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	q, ok := p.asking[addr]
	if !ok {
		return
	}
	delete(p.asking, addr)
	q.card = card
	close(q.done)
	if card != "" {
		p.stats.add(p.kind + ".in use")
		delete(p.free, addr)
		return
	}
	now := p.now()
	if len(p.free) >= arpKept {
		maps.DeleteFunc(p.free, func(_ netip.Addr, at time.Time) bool { return now.Sub(at) >= arpGood })
	}
	if len(p.free) < arpKept {
		p.free[addr] = now
	}
}

// hear takes an ARP packet off the wire. Its sender has the address it names.
func (p *prober) hear(b []byte) {
	card, addr, ok := parseARP(b)
	if !ok || card == p.link.mac.String() {
		return
	}
	p.answer(addr, card)
	if p.heardARP != nil {
		p.heardARP(rollcall.ARPSender{MAC: card, Addr: addr}, binary.BigEndian.Uint16(b[6:]) == arpReply)
	}
}

// serve listens until ctx ends.
func (p *prober) serve(ctx context.Context, s *socket.Raw) error {
	return listenRaw(ctx, s, "ARP on "+p.link.Name, p.stats, p.log, func(packet []byte, _ net.HardwareAddr) { p.hear(packet) })
}

// The layout of an ARP packet for IPv4 over Ethernet (RFC 826).
const (
	arpLen     = 28
	arpRequest = 1
	arpReply   = 2
)

// arpProbe asks who has addr, without claiming any itself (RFC 5227 section 2.1.1).
func arpProbe(own net.HardwareAddr, addr netip.Addr) []byte {
	b := make([]byte, arpLen)
	binary.BigEndian.PutUint16(b[0:], 1) // Ethernet
	binary.BigEndian.PutUint16(b[2:], unix.ETH_P_IP)
	b[4], b[5] = 6, 4
	binary.BigEndian.PutUint16(b[6:], arpRequest)
	copy(b[8:14], own)
	copy(b[24:28], addr.AsSlice())
	return b
}

// parseARP returns the sender of an IPv4-over-Ethernet ARP packet. Probes have no sender address.
func parseARP(b []byte) (card string, addr netip.Addr, ok bool) {
	if len(b) < arpLen || binary.BigEndian.Uint16(b) != 1 || binary.BigEndian.Uint16(b[2:]) != unix.ETH_P_IP || b[4] != 6 || b[5] != 4 {
		return "", addr, false
	}
	if op := binary.BigEndian.Uint16(b[6:]); op != arpRequest && op != arpReply {
		return "", addr, false
	}
	card, isCard := macOf(net.HardwareAddr(b[8:14]))
	addr = addrField(b[14:18])
	return card, addr, isCard && addr.IsValid()
}

// openARP opens the socket for probes and their replies.
func openARP(l link) (*socket.Raw, error) {
	// The kernel drops packets that are not IPv4 or have no sender address.
	return openFiltered(l, unix.ETH_P_ARP, []bpf.Instruction{
		bpf.LoadAbsolute{Off: 2, Size: 2},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: unix.ETH_P_IP, SkipFalse: 3},
		bpf.LoadAbsolute{Off: 14, Size: 4},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: 0, SkipTrue: 1},
		bpf.RetConstant{Val: 64},
		bpf.RetConstant{Val: 0},
	})
}

// arpWaiting tracks the machines that wait for a probe, whose retries can be dropped. The zero value
// is ready.
type arpWaiting struct {
	mu sync.Mutex
	by map[string]bool // by MAC: whether it counts towards n
	n  int
}

// enter adds a machine. first is false if it is already waiting, and room if too many are.
func (w *arpWaiting) enter(mac string) (first, room bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, waits := w.by[mac]; waits {
		return false, false
	}
	if w.by == nil {
		w.by = map[string]bool{}
	}
	if room = w.n < arpWaiters; room {
		w.n++
	}
	w.by[mac] = room
	return true, room
}

func (w *arpWaiting) leave(mac string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.by[mac] {
		w.n--
	}
	delete(w.by, mac)
}

// prober returns the probe for the machine's network, or nil.
func (r *responder) prober(req request) func(context.Context, netip.Addr) string {
	if r.behindRelay(req) {
		return r.echo
	}
	return r.probe
}

// unused finds an address that no host uses, blocking those in use. A machine's previous address is
// not probed, unless it is beyond the share or the node has no quorum.
func (r *responder) unused(ctx context.Context, req request) (netip.Addr, error) {
	mac := req.machine.MAC
	if fixed, known := r.fixed(mac); known {
		return fixed, nil
	}
	probe := r.prober(req)
	for tried, most := 0, arpTries; tried < most; tried++ {
		terms := r.terms()
		addr, ok := r.leases.Offer(mac, terms, req.requested)
		if !ok {
			break
		}
		held, _ := r.leases.Of(mac)
		if held.Addr == addr && r.leases.Now().Before(held.Until) {
			return addr, nil
		}
		isSpare := !lease.Within(terms.From, addr) && !lease.Within(terms.LastResort, addr)
		isUnsure := isSpare || terms.Unsynced
		var waitForNodes func(context.Context)
		if isUnsure {
			waitForNodes = r.neighbors.ask(r.link.subnet)
		}
		card := notProbed
		if probe != nil && (isUnsure || held.Addr != addr) {
			card = probe(ctx, addr)
		}
		// Until all earlier leases have come up for renewal, only the probe protects them.
		needsProbe := isSpare && !r.standing().settled
		switch {
		case card == notProbed && needsProbe:
			r.leases.Withdraw(mac, addr)
			return netip.Addr{}, errProbesBusy
		case card == "" || card == notProbed || card == mac:
		case needsProbe:
			r.leases.Block(addr, card)
			most = spareTries
			continue
		case r.leases.InUse(addr, card):
			r.reportSquatter(req, addr, card)
			continue
		}
		if !isUnsure {
			return addr, nil
		}
		waitForNodes(ctx)
		if r.leases.Allows(mac, addr, r.terms()) {
			return addr, nil
		}
		r.leases.Withdraw(mac, addr)
	}
	return netip.Addr{}, errNoAddress
}

func (r *responder) reportSquatter(req request, addr netip.Addr, card string) {
	who := "MAC " + card
	if card == lease.Pinged {
		who = card
	}
	r.record(req, fmt.Sprintf("was not offered %s: %s is using it without a lease", addr, who))
	r.warn(req, "temporarily blocking an address in the DHCP range that a host is using without a lease", "addr", addr, "card", card, "for", lease.RestTime)
}
