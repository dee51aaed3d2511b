package netboot

import (
	"context"
	"errors"
	"net"
	"net/netip"
)

// Wire is a network without sockets. Simulations attach a Server to it in place of calling Run.
type Wire struct {
	Interface Interface    // in mode dhcp
	Addr      netip.Prefix // the node's address, with the length of its subnet
	MAC       net.HardwareAddr
	// Broadcast delivers an IPv4 packet to Port.Hear of all other nodes on the wire.
	Broadcast func(packet []byte)
	// Probe returns the MAC that answers for an address, or "".
	Probe func(ctx context.Context, addr netip.Addr) (mac string)
}

// Port is a Server's DHCP service on a Wire.
type Port struct{ r *responder }

// Attach serves DHCP on a wire. The server needs Config.NodeID and Config.Peers.
func (s *Server) Attach(w Wire) (*Port, error) {
	s.configuring.Lock()
	defer s.configuring.Unlock()
	return s.attach(w)
}

func (s *Server) attach(w Wire) (*Port, error) {
	if s.cfg.NodeID == "" || s.cfg.Peers == nil {
		return nil, errors.New("netboot: Attach needs NodeID and Peers")
	}
	l, err := newLink(w.Interface, 0, w.MAC, w.Addr)
	if err != nil {
		return nil, err
	}
	if err := l.addNetworks([]netip.Prefix{w.Addr}); err != nil {
		return nil, err
	}
	r := s.responder(l)
	r.neighbors = s.watchNeighbors(l, w.Broadcast, func() bool { return true })
	if !l.NoProbe {
		r.probe = w.Probe
		r.echo = w.Probe
	}
	s.register(&openInterface{link: l, responder: r})
	return &Port{r}, nil
}

// RunOn takes the place of Run for a server whose only interface leads to a wire. It sets w.Interface, and calls
// attached once packets are answered.
func (s *Server) RunOn(ctx context.Context, w Wire, attached func(*Port)) (err error) {
	defer func() { err = errors.Join(err, s.leases.Close()) }()
	if len(s.cfg.Interfaces) != 1 {
		return errors.New("netboot: RunOn needs exactly one interface")
	}
	s.configuring.Lock()
	w.Interface = s.interfaces()[0]
	port, err := s.attach(w)
	s.configuring.Unlock()
	if err != nil {
		return err
	}
	attached(port)
	close(s.ready)
	port.Run(ctx)
	return nil
}

// Run sends the node's hellos until ctx ends.
func (p *Port) Run(ctx context.Context) { p.r.neighbors.run(ctx) }

// Hear takes a packet that another node has broadcast.
func (p *Port) Hear(packet []byte) { p.r.neighbors.hear(packet) }

// Exchange answers a client's DHCP message. It returns nil if there is no reply.
func (p *Port) Exchange(ctx context.Context, message []byte, unicast bool) []byte {
	req, drop := parseRequest(message, netip.AddrPortFrom(netip.IPv4Unspecified(), dhcpClientPort))
	if drop != "" {
		return nil
	}
	req.unicast = unicast
	out, ok := p.r.current().decide(ctx, req)
	out, ok = out.wait(ok)
	if !ok {
		return nil
	}
	return out.packet
}
