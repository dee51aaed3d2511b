package netboot

import (
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/netboot/event"
)

// guessedBits is the prefix length suggested for a relay's network. DHCP requests do not carry the real one.
const guessedBits = 24

// explainRelay records a relayed request for which forRequest found no network.
func (r *responder) explainRelay(req request) {
	d := dropped{origin: r.origin(), mac: req.machine.MAC}
	d.origin.Relay = req.relay
	clientsAt := req.relay
	if b, ok := relayOption(req.pkt.Options[optRelayInfo], relayLinkSelection); ok && addrField(b).IsValid() {
		clientsAt = addrField(b)
		d.origin.LinkSelection = clientsAt
	}
	network, served := r.networkOf(clientsAt)
	d.origin.Network = network.subnet
	d.solved = func() bool {
		latest := r.current()
		_, answered := latest.forRequest(req)
		_, servedNow := latest.networkOf(clientsAt)
		return answered || servedNow != served // in the second case, the next request has another reason
	}
	switch {
	case !r.canBeRelay(req.relay), !clientsAt.IsGlobalUnicast(), served && !network.behind:
		r.drops.add("invalid relay", d)
	case served:
		d.suggest = func(out *event.Drop) string {
			latest, _ := r.current().networkOf(clientsAt)
			out.SuggestedRelays = append(slices.Clone(latest.relays), out.Relay)
			return ""
		}
		r.drops.add("relay not listed", d)
	default:
		d.suggest = func(out *event.Drop) string { return r.current().suggestNetwork(out, clientsAt) }
		r.drops.add("unknown relay", d)
	}
}

// canBeRelay reports whether addr can belong to another host.
func (r *responder) canBeRelay(addr netip.Addr) bool {
	if n, served := r.networkOf(addr); served {
		return addr != n.addr && isHostIn(n.subnet, addr)
	}
	return addr.IsGlobalUnicast()
}

func isHostIn(subnet netip.Prefix, addr netip.Addr) bool {
	return subnet.Contains(addr) && addr != subnet.Addr() && addr != lastAddr(subnet)
}

// suggestNetwork guesses the settings of the unserved network around an address. It returns them as flags of
// lpmos network add. The range is left to the admin, who knows which addresses are free.
func (r *responder) suggestNetwork(out *event.Drop, clientsAt netip.Addr) (flags string) {
	subnet := netip.PrefixFrom(clientsAt, guessedBits).Masked()
	for len(r.networks.subnets.Overlapping(subnet)) > 0 && !subnet.IsSingleIP() {
		subnet = netip.PrefixFrom(clientsAt, subnet.Bits()+1).Masked()
	}
	out.SuggestedNetwork = subnet
	flags = "--via " + out.InterfaceNetwork.String()
	if r.link.Mode == ModeDHCP {
		router := "IP"
		if isHostIn(subnet, clientsAt) {
			out.SuggestedRouter = clientsAt
			router = clientsAt.String()
		}
		flags += " --range FIRST-LAST --gateway " + router
	}
	if !subnet.Contains(out.Relay) {
		out.SuggestedRelays = []netip.Addr{out.Relay}
		flags += " --relays " + out.Relay.String()
	}
	return flags
}

// networkOf returns the interface's network that contains an address.
func (r *responder) networkOf(addr netip.Addr) (link, bool) {
	if n, ok := r.networks.find(addr); ok {
		return *n, true
	}
	return link{}, false
}
