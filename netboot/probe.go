package netboot

import (
	"context"
	"errors"
	"io"
	"net/netip"

	"github.com/lpmos/lpmos/netboot/rollcall"
)

// openProbes opens the sockets with which the responder checks addresses before it offers them, and
// the roll call asks for installed systems. It adds them to opened, also on an error.
func (s *Server) openProbes(ctx context.Context, open *openInterface, opened *[]io.Closer) (services []func(context.Context) error, err error) {
	l, r := open.link, open.responder
	raw, err := openARP(l)
	if err != nil {
		return nil, err
	}
	*opened = append(*opened, raw)
	arp := newARPProber(l, raw.Send, &s.stats, s.cfg.Log, s.cfg.Now)
	r.probe, arp.heard = arp.ask, s.rollCall.Hear
	arp.heardARP = s.rollCall.HearARP
	services = append(services, func(ctx context.Context) error { return arp.serve(ctx, raw) })

	for _, n := range l.attached() {
		s.rollCall.Add(n.subnet, l.withCarrier(func(addr netip.Addr) error { return raw.Send(arpWhoHas(n, addr), broadcastCard) }))
	}

	// Opened even without relayed networks, since SetInterfaces may add one.
	echoes, err := openEchoes(ctx, l)
	if err != nil {
		return nil, err
	}
	*opened = append(*opened, echoes)
	ping := echoes.prober(l, &s.stats, s.cfg.Log, s.cfg.Now)
	ping.heard = s.rollCall.Hear
	r.echo = ping.ask
	open.ping = l.withCarrier(ping.send)
	s.rollCall.SetRelayed(l.Name, r.networks.contains, open.ping)
	return append(services, func(ctx context.Context) error { return echoes.serve(ctx, ping) }), nil
}

// withCarrier makes send fail while the cable is out. The kernel would drop the probe without an error, and the
// machine would be blamed for the silence.
func (l link) withCarrier(send func(netip.Addr) error) func(netip.Addr) error {
	return func(addr netip.Addr) error {
		if !hasCarrier(l.index) {
			return errors.New("the interface has no carrier")
		}
		return send(addr)
	}
}

// RollCall returns the server's roll call.
func (s *Server) RollCall() *rollcall.RollCall { return &s.rollCall }

// arpWhoHas is an ordinary request. A system that is starting would take a probe for a rival's claim
// to its address (RFC 5227 section 2.1.1).
func arpWhoHas(l link, addr netip.Addr) []byte {
	b := arpProbe(l.mac, addr)
	copy(b[14:18], l.addr.AsSlice())
	return b
}
