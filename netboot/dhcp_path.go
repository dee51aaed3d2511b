package netboot

import (
	"net/netip"
	"slices"
)

// RequestPath is the way by which DHCP requests reach the server. A firewall may block one path and leave the others
// open.
type RequestPath struct {
	Interface int        // its index
	Relay     netip.Addr // 0.0.0.0 on the interface's own network
	Renewal   bool       // the client already has an address
}

// PathOf reads the path from the fixed header of a DHCP message, so it also works for a message that is malformed.
func PathOf(index int, message []byte) RequestPath {
	var header [28]byte
	copy(header[:], message)
	ciaddr, giaddr := [4]byte(header[12:]), [4]byte(header[24:])
	return RequestPath{Interface: index, Relay: netip.AddrFrom4(giaddr), Renewal: ciaddr != [4]byte{}}
}

// Listens reports whether the DHCP server has opened an interface.
func (s *Server) Listens(index int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.answering, func(r *responder) bool { return r.link.index == index })
}

// handled reports a request that was answered, or dropped on purpose.
func (d *dhcpPort) handled(req request) {
	if d.onHandled != nil {
		d.onHandled(req.path)
	}
}
