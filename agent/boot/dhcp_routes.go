package boot

import (
	"encoding/binary"
	"fmt"
	"net/netip"
)

const (
	// minMTU is what every host must accept (RFC 791). RFC 2132 allows 68, which is too small for TCP.
	minMTU = 576
	// maxMTU is the Ethernet default. It also works in a jumbo-frame network, whereas a switch port
	// without jumbo frames would drop every chunk.
	maxMTU = 1500
)

// Route leads to a network through a router, or directly on the link when Via is zero.
type Route struct {
	To  netip.Prefix
	Via netip.Addr
}

// String is the route as people write it.
func (r Route) String() string {
	if !r.Via.IsValid() {
		return r.To.String() + " on-link"
	}
	return r.To.String() + " via " + r.Via.String()
}

// readRouting reads the MTU and the routes. Routes replace the router option (RFC 3442), unless
// none is valid.
func (l *Lease) readRouting(opts map[byte][]byte) {
	if b := opts[optMTU]; len(b) == 2 {
		l.MTU = min(int(binary.BigEndian.Uint16(b)), maxMTU)
	}
	if b := opts[optMTU]; b != nil && l.MTU < minMTU {
		l.MTU, l.odd = 0, append(l.odd, fmt.Sprintf("an invalid MTU (option 26: % .10x)", b))
	}
	l.readRoutes(opts[optRoutes])
	if router := optionAddr(opts[optRouter]); len(l.Routes) == 0 && router.IsValid() {
		l.addRoute(netip.PrefixFrom(noAddress, 0), router)
	}
}

// readRoutes reads option 121: prefix length, prefix and router for each network. Nothing after a
// malformed entry can be parsed.
func (l *Lease) readRoutes(b []byte) {
	for len(b) > 0 {
		bits := int(b[0])
		end := 1 + (bits+7)/8
		if bits > 32 || len(b) < end+4 {
			l.odd = append(l.odd, fmt.Sprintf("a malformed route list (option 121) ending in % .20x", b))
			return
		}
		var to [4]byte
		copy(to[:], b[1:end])
		l.addRoute(netip.PrefixFrom(netip.AddrFrom4(to), bits).Masked(), netip.AddrFrom4([4]byte(b[end:])))
		b = b[end+4:]
	}
}

// addRoute adds a route. Via 0.0.0.0 the network is on the link; some servers say so by
// the machine's own address.
func (l *Lease) addRoute(to netip.Prefix, via netip.Addr) {
	r := Route{To: to, Via: via}
	switch {
	case via == noAddress, via == l.Address.Addr():
		r.Via = netip.Addr{}
	case !isHost(via):
		l.odd = append(l.odd, "the invalid route "+r.String())
		return
	}
	for _, have := range l.Routes {
		if have.To == to {
			return
		}
	}
	l.Routes = append(l.Routes, r)
}
