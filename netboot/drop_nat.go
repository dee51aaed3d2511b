package netboot

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// A boot script is served only to the machine's own address, so a machine behind source NAT cannot netboot.
// NAT shows in three ways: a script URL that was issued for one address is requested from another, a proxyDHCP
// request names another address than its source, or a relay seems to fetch the bootloader that its client was
// just told to load. The last is often the only sign, because TFTP rarely gets through NAT.

const (
	maxRelayedBoots = 256
	relayedBootTime = 30 * time.Second // from a DHCP response to the request for the bootloader
)

// relayedBoots is a ring of the latest responses to firmware behind relays. The zero value is ready.
type relayedBoots struct {
	mu    sync.Mutex
	boots [maxRelayedBoots]relayedBoot
	next  int
}

type relayedBoot struct {
	mac    string
	router netip.Addr // the source address of the relay's packet
	at     time.Time
}

func (b *relayedBoots) add(boot relayedBoot) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.boots[b.next] = boot
	b.next = (b.next + 1) % len(b.boots)
}

// through returns the MACs that were just answered through a router.
func (b *relayedBoots) through(router netip.Addr, now time.Time) (macs []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range b.boots {
		if boot := &b.boots[i]; boot.router == router && now.Sub(boot.at) < relayedBootTime {
			macs = append(macs, boot.mac)
		}
	}
	slices.Sort(macs)
	return slices.Compact(macs)
}

// answered notes a DHCP request that gets a response.
func (l *dropLog) answered(req request) {
	if req.relay.IsValid() && req.machine.Firmware.Netboots() {
		l.relayed.add(relayedBoot{mac: req.machine.MAC, router: req.from.Addr(), at: l.now()})
	}
}

// fetchesBootloader checks a TFTP request for NAT. Other files do not count: a router may fetch its own.
func (l *dropLog) fetchesBootloader(name string, from netip.Addr) {
	if pxe.IsLoader(strings.TrimLeft(name, "/")) {
		l.requestFromRelay(from)
	}
}

// requestFromRelay reports whether a TFTP request comes from a relay whose clients are about to fetch their
// bootloader, and records them as behind NAT.
func (l *dropLog) requestFromRelay(from netip.Addr) (isNAT bool) {
	for _, mac := range l.relayed.through(from, l.now()) {
		own := l.events.AddrOf(mac)
		if own.IsValid() && own != from && l.events.LastKind(mac) == event.KindDHCP {
			l.behindNAT(mac, own, from)
			isNAT = true
		}
	}
	return isNAT
}

// behindNAT records that the request of the machine at own came from another address.
func (l *dropLog) behindNAT(mac string, own, from netip.Addr) {
	seen := l.now()
	l.add("behind NAT", dropped{
		origin: event.Origin{Source: from}, mac: mac, step: event.StepNAT,
		text: fmt.Sprintf("is behind NAT: it has the address %s, but its requests arrive from %s", own, from),
		solved: func() bool {
			gotScript := func(e event.Event) bool { return e.Step == event.StepScript && e.At.After(seen) }
			return slices.ContainsFunc(l.events.Of(mac), gotScript)
		},
	})
}

// looksTranslated reports whether NAT is the likely reason why the machine at own sends from another address.
// A neighboring address is more likely its second NIC, or a host that overheard its DHCP exchange.
func looksTranslated(own, from netip.Addr) bool {
	return own.IsValid() && !netip.PrefixFrom(own, guessedBits).Contains(from)
}

// explainRefusal records why a script request was refused.
func (s *scripts) explainRefusal(mac string, ask scriptRequest) {
	own := s.events.AddrOf(mac)
	if !own.IsValid() {
		own, _ = s.fleet.Address(mac)
	}
	issuedToIt := s.paths.valid(ask.path, mac, own) || s.paths.anywhere(ask.path, mac)
	viaItsRelay := own.IsValid() && own != ask.from && slices.Contains(s.drops.relayed.through(ask.from, s.now()), mac)
	d := dropped{origin: event.Origin{Source: ask.from}, mac: mac}
	switch {
	case ask.from.Is6() && s.leasedTo(ask.from) != mac:
		s.drops.add("wrong IPv6 address", d)
	case issuedToIt && (viaItsRelay || looksTranslated(own, ask.from)):
		s.drops.behindNAT(mac, own, ask.from)
	case issuedToIt || s.paths.valid(ask.path, mac, ask.from):
		s.drops.add("wrong address", d)
	default:
		s.warnings.Warn(s.log, s.now(), "boot script refused: its URL has expired or belongs to another machine",
			"mac", mac, "from", ask.from)
		s.drops.add("invalid script URL", d)
	}
}

// explainSource records why a request to the proxyDHCP port was refused for its source address.
func (r *responder) explainSource(req request) (reply, bool) {
	mac, from := req.machine.MAC, req.from.Addr()
	_, served := r.networkOf(from)
	switch {
	case looksTranslated(req.client, from):
		r.drops.behindNAT(mac, req.client, from)
	case served:
		r.drops.add("wrong address", dropped{origin: event.Origin{Source: from}, mac: mac})
	default:
		r.explainUnserved(mac, from)
	}
	return reply{}, false
}
