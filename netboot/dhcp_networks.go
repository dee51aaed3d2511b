package netboot

import (
	"net/netip"
	"slices"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/netboot/lease"
)

// An interface serves several networks if it has an address in each, or if relays forward their
// requests (RFC 2131 section 4.3.1, giaddr). Each has its own range and settings.

// Network is an additional network: attached if the interface has an address in it, else relayed.
type Network struct {
	Prefix  netip.Prefix
	Relays  []netip.Addr // relays to answer; empty: any in the network
	Range   lease.Range
	Router  netip.Addr
	DNS     []netip.Addr
	Options Options

	OnlyListed     *bool          // nil: as on the interface
	PermanentLease *time.Duration // nil: as on the interface
}

// settingsOf returns the interface with the settings of one of its additional networks.
func (in Interface) settingsOf(n Network) Interface {
	in.Range = n.Range
	in.Router = n.Router
	in.DNS = n.DNS
	in.Options = n.Options
	in.Networks = nil
	if n.OnlyListed != nil {
		in.OnlyListed = *n.OnlyListed
	}
	if n.PermanentLease != nil {
		in.PermanentLease = *n.PermanentLease
	}
	return in
}

// addNetworks makes the links of an interface's other networks; own are its addresses.
func (l *link) addNetworks(own []netip.Prefix) error {
	if err := l.check(); err != nil {
		return err
	}
	l.own = own
	l.more = make([]link, 0, len(l.Networks))
	for _, n := range l.Networks {
		in := l.settingsOf(n)
		at, behind := l.addr, true
		for _, o := range own {
			if n.Prefix.Contains(o.Addr()) && len(n.Relays) == 0 {
				at, behind = o.Addr(), false
			}
		}
		m := link{Interface: in, index: l.index, mac: l.mac, addr: at, subnet: n.Prefix.Masked(), behind: behind, relays: n.Relays}
		l.more = append(l.more, m)
	}
	return nil
}

// all returns the interface's networks, the primary one first.
func (l link) all() []link {
	first := l
	first.more = nil
	return append([]link{first}, l.more...)
}

// attached returns the networks that are not behind relays.
func (l link) attached() []link {
	return slices.DeleteFunc(l.all(), func(n link) bool { return n.behind })
}

// serves reports whether a relay with that address may be answered for the network.
func (l link) serves(relay netip.Addr) bool {
	if len(l.relays) > 0 {
		return slices.Contains(l.relays, relay)
	}
	return l.subnet.Contains(relay) && relay != l.subnet.Addr() && relay != lastAddr(l.subnet)
}

// behindRelay reports whether the machine is on another segment. An attached network never is.
func (r *responder) behindRelay(req request) bool { return req.relay.IsValid() && r.link.behind }

// forRequest returns the responder for a request's network. See also foreign.
func (r *responder) forRequest(req request) (*responder, bool) {
	if len(r.networks.all) == 1 && !req.relay.IsValid() {
		return r, true
	}
	if req.relay.IsValid() {
		return r.behind(req)
	}
	local := r.networks.attached
	if n, ok := r.networks.find(req.client); ok { // renewals bypass the relay
		return r.at(*n), true
	}
	for _, a := range []netip.Addr{req.serverID, req.requested} {
		for _, n := range local {
			// Our server identifier shows which offer was taken, so it outranks the requested address.
			if a.IsValid() && (a == n.addr || a == req.requested && n.subnet.Contains(a)) {
				return r.at(*n), true
			}
		}
	}
	if a, ok := r.fleet.Address(req.machine.MAC); ok {
		for _, n := range local {
			if n.usable(a) {
				return r.at(*n), true
			}
		}
	}
	if held, ok := r.leases.Of(req.machine.MAC); ok {
		for _, n := range local {
			if n.Range.Contains(held.Addr) {
				return r.at(*n), true
			}
		}
	}
	return r, true
}

// behind finds the network of a relayed request: the one that the relay selects (RFC 3527), or the one
// that its address is in. Replies go to the relay, so unknown relays get none.
func (r *responder) behind(req request) (*responder, bool) {
	pick := req.relay
	if b, ok := relayOption(req.pkt.Options[optRelayInfo], relayLinkSelection); ok && addrField(b).IsValid() {
		pick = addrField(b)
	}
	n, ok := r.networks.relayed(req.relay, pick)
	if !ok {
		return r, false
	}
	return r.at(*n), true
}

// at is the responder of one network.
func (r *responder) at(n link) *responder {
	c := *r
	c.link = n
	return &c
}

// ours reports whether a is a server identifier of this node, or a relay's override for it.
func (r *responder) ours(req request, a netip.Addr) bool {
	return a == req.server(r.link.addr) || r.networks.isOwn(a)
}

// The sub-options of option 82 that matter to a server.
const (
	relayLinkSelection = 5  // RFC 3527: the network the client is on
	relayServerID      = 11 // RFC 5107: server identifier override
	relaySourcePort    = 19 // RFC 8357: the answer goes to the port it asked from
)

// relayOption finds a sub-option of option 82 (RFC 3046). Lengths are untrusted.
func relayOption(info []byte, code byte) ([]byte, bool) {
	for len(info) >= 2 {
		n := int(info[1])
		if len(info) < 2+n {
			return nil, false
		}
		if info[0] == code {
			return info[2 : 2+n], true
		}
		info = info[2+n:]
	}
	return nil, false
}

// server is the server identifier (option 54) for this client, and so where it sends renewals.
func (r request) server(own netip.Addr) netip.Addr {
	if !r.relay.IsValid() {
		return own
	}
	b, ok := relayOption(r.pkt.Options[optRelayInfo], relayServerID)
	if a := addrField(b); ok && a.IsValid() {
		return a
	}
	return own
}

// overloaded adds the options in the sname and file fields (RFC 2132 section 9.3). Split options are
// joined in this order (RFC 3396 section 5).
func overloaded(raw []byte, pkt *dhcpv4.DHCPv4) {
	const sname, file, cookie = 44, 108, 236
	b := pkt.Options[optOverload]
	if len(b) != 1 || len(raw) < cookie {
		return
	}
	if b[0]&1 != 0 {
		readOptions(raw[file:cookie], pkt.Options)
		pkt.BootFileName = ""
	}
	if b[0]&2 != 0 {
		readOptions(raw[sname:file], pkt.Options)
		pkt.ServerHostName = ""
	}
}

// readOptions reads up to the end mark or the first malformed option.
func readOptions(b []byte, into dhcpv4.Options) {
	const pad, end = 0, 255
	for len(b) > 0 && b[0] != end {
		if b[0] == pad {
			b = b[1:]
			continue
		}
		if len(b) < 2 || len(b) < 2+int(b[1]) {
			return
		}
		code, value := b[0], b[2:2+int(b[1])]
		if code != optOverload { // a nested overload sends some parsers into a loop
			into[code] = append(slices.Clone(into[code]), value...)
		}
		b = b[2+len(value):]
	}
}
