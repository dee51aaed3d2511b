package netboot

import (
	"bytes"
	"net/netip"

	"github.com/lpmos/lpmos/netboot/event"
)

// pausedToLook is the pause reason while a node has not yet found out whether another DHCP server answers.
const pausedToLook = "checking for other DHCP servers"

// drop counts and explains an unanswered packet. reason is a key of dropReasons. text, if not empty, replaces
// the reason's text on the client's timeline.
func (r *responder) drop(req request, reason, text string) (reply, bool) {
	r.stats.add("dhcp.drop." + reason)
	return r.explain(req, reason, text)
}

// explain is drop for callers that have a counter of their own.
func (r *responder) explain(req request, reason, text string) (reply, bool) {
	d := dropped{origin: r.origin(), mac: req.machine.MAC, text: text}
	d.origin.Network = r.link.subnet
	if d.mac == "" && req.pkt != nil { // parseRequest gave up early
		d.mac, _ = macOf(req.pkt.ClientHWAddr)
	}
	switch reason {
	case "beside another server":
		if r.pauseReason() == pausedToLook {
			r.drops.add("looking for other servers", d)
			return reply{}, false
		}
		d.solved = func() bool { return r.pauseReason() == "" }
	case "no address left":
		d.solved = func() bool { return !r.shortages.has(r.link.subnet) }
	}
	r.drops.add(reason, d)
	return reply{}, false
}

// has reports whether a network is out of addresses.
func (s *shortages) has(network netip.Prefix) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, short := s.at[network]
	return short
}

// origin names the responder's interface.
func (r *responder) origin() event.Origin {
	return event.Origin{Interface: r.link.Name, InterfaceNetwork: r.networks.all[0].subnet}
}

// dropForeign drops a request from a network that is not served, or a node's probe. known is the result of
// forRequest.
func (r *responder) dropForeign(req request, known bool) (reply, bool) {
	r.stats.add("dhcp.drop.another network")
	return r.explainForeign(req, known)
}

func (r *responder) explainForeign(req request, known bool) (reply, bool) {
	isProbe := bytes.HasPrefix(req.pkt.Options[optClientID], []byte(proberID))
	switch {
	case isProbe:
	case !known:
		r.explainRelay(req)
		return reply{}, false
	case req.client.IsValid() && !r.link.subnet.Contains(req.client):
		return r.explain(req, "foreign client", "")
	}
	return r.explain(req, "node probe", "")
}

// explainUnserved records a unicast request from outside the served networks.
func (r *responder) explainUnserved(mac string, from netip.Addr) {
	d := dropped{origin: r.origin(), mac: mac}
	d.origin.Source = from
	d.solved = func() bool {
		_, served := r.current().networkOf(from)
		return served
	}
	r.drops.add("unserved source", d)
}

// dropTFTP records a TFTP request from a network that is not served at the address it was sent to.
func (r *responder) dropTFTP(from netip.Addr) {
	r.stats.add("tftp.refused.another network")
	mac := r.events.MACAt(from)
	if network, served := r.networkOf(from); served {
		r.at(network).explain(request{machine: Machine{MAC: mac}}, "wrong TFTP server", "")
		return
	}
	if !r.drops.requestFromRelay(from) {
		r.explainUnserved(mac, from)
	}
}
