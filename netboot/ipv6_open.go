package netboot

import (
	"context"
	"fmt"
	"net"
	"net/netip"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/vishvananda/netlink"
	"golang.org/x/net/bpf"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/netboot/internal/socket"
)

// IPv6 has its own sockets on an interface, so that each IP version keeps working when the other loses its address.

// findLink6 returns the interface with its address in the first IPv6 network.
func findLink6(in Interface) (link, error) {
	nic, err := netlink.LinkByName(in.Name)
	if err != nil {
		return link{}, MissingInterface(in.Name)
	}
	attrs := nic.Attrs()
	own, flags, err := OwnIPv6(attrs.Index, in.IPv6[0])
	if err != nil {
		return link{}, fmt.Errorf("interface %s: read its IPv6 addresses: %w", in.Name, err)
	}
	if !own.IsValid() || flags&unix.IFA_F_TENTATIVE != 0 {
		return link{}, fmt.Errorf("interface %s has no usable address in %s, the first network of its ipv6 setting; "+
			"give it one, or correct the setting", in.Name, in.IPv6[0])
	}
	return link{Interface: in, index: attrs.Index, mac: attrs.HardwareAddr, addr: own, subnet: in.IPv6[0]}, nil
}

// OwnIPv6 returns a NIC's lowest address in a network, with the kernel's flags. A tentative address cannot be bound, so
// it comes last. A temporary one does not count, because it would be gone before an installed OS reports to it.
func OwnIPv6(index int, network netip.Prefix) (own netip.Addr, flags int, err error) {
	all, err := netlink.AddrList(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Index: index}}, netlink.FAMILY_V6)
	for _, a := range all {
		addr, _ := netip.AddrFromSlice(a.IP) // an invalid address is in no network
		if !network.Contains(addr) || a.Flags&unix.IFA_F_TEMPORARY != 0 {
			continue
		}
		tentative, wasTentative := a.Flags&unix.IFA_F_TENTATIVE, flags&unix.IFA_F_TENTATIVE
		if !own.IsValid() || tentative < wasTentative || (tentative == wasTentative && addr.Less(own)) {
			own, flags = addr, a.Flags
		}
	}
	return own, flags, err
}

// ServedIPv6 returns the attached IPv6 network of each interface that has one now.
func ServedIPv6(all []Interface) (out []ServedNetwork) {
	for _, in := range all {
		if len(in.IPv6) == 0 {
			continue
		}
		if l, err := findLink6(in); err == nil {
			in.NIC = nil // which is about IPv4
			out = append(out, ServedNetwork{Interface: in, Addr: l.addr, Prefix: l.subnet, SeenClient: true})
		}
	}
	return out
}

// reopen6 makes the IPv6 sockets of an interface match its address. s.configuring is held.
func (s *Server) reopen6(in Interface) error {
	if len(in.IPv6) == 0 {
		return nil
	}
	l, err := findLink6(in)
	if open := s.running6[in.Name]; open != nil {
		if err == nil && !open.failed.Load() && open.isAttached() && open.link.hasSameSockets(l) {
			return nil
		}
		s.close6(open)
		s.loaders.ExcuseAll()
	}
	if err != nil {
		return err
	}
	open := &openInterface{link: l}
	services, err := s.openSockets6(s.serving, open)
	if err != nil {
		s.close6(open)
		return err
	}
	s.running6[in.Name] = open
	s.startServices(s.serving, open, services)
	s.cfg.Log.Info("serving network boot over IPv6", "interface", l.Name, "address", l.addr, "networks", in.IPv6)
	return nil
}

// close6 stops serving IPv6 on an interface. s.configuring is held.
func (s *Server) close6(open *openInterface) {
	open.close()
	delete(s.running6, open.link.Name)
}

// openSockets6 is openSockets for IPv6.
func (s *Server) openSockets6(ctx context.Context, open *openInterface) (services []func(context.Context) error, err error) {
	l := open.link
	d := s.dhcp6(l)

	tftpConn, err := socket.ListenUDPAt(ctx, l.Name, l.addr, 69, false)
	if err != nil {
		return nil, err
	}
	open.sockets = append(open.sockets, tftpConn)
	files := s.tftp(l)
	files.accepts = d.acceptsTFTP
	services = append(services, func(ctx context.Context) error { return files.server().Serve(ctx, tftpConn) })

	// Any socket can hold the membership, which makes the NIC and switches with MLD snooping pass the requests on.
	group := &net.UDPAddr{IP: dhcpv6.AllDHCPRelayAgentsAndServers}
	if err := ipv6.NewPacketConn(tftpConn).JoinGroup(&net.Interface{Index: l.index}, group); err != nil {
		return nil, fmt.Errorf("interface %s: listen for DHCPv6: %w", l.Name, err)
	}
	raw, err := openFiltered(l, unix.ETH_P_IPV6, onlyOnLink(l, []bpf.Instruction{
		bpf.LoadAbsolute{Off: 6, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: unix.IPPROTO_UDP, SkipFalse: 3},
		bpf.LoadAbsolute{Off: ipv6HeaderLen + 2, Size: 2},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: dhcpv6.DefaultServerPort, SkipFalse: 1},
		bpf.RetConstant{Val: 0xffff},
		bpf.RetConstant{},
	}))
	if err != nil {
		return nil, err
	}
	open.sockets = append(open.sockets, raw)
	open.isAttached = raw.IsAttached
	services = append(services, func(ctx context.Context) error { return d.serveAttached(ctx, raw) })

	// Only relays need the port. Without them, it stays free for another DHCPv6 server on this host.
	if d.hasRelays() {
		conn, err := socket.ListenUDPAt(ctx, l.Name, netip.IPv6Unspecified(), dhcpv6.DefaultServerPort, false)
		if err != nil {
			return nil, err
		}
		open.sockets = append(open.sockets, conn)
		services = append(services, func(ctx context.Context) error { return d.serveRelays(ctx, conn) })
	}

	if !l.NoProbe {
		serveEchoes, err := s.openEchoes6(open)
		if err != nil {
			return nil, err
		}
		services = append(services, serveEchoes)
	}

	if l.Mode == ModeOff {
		heard, err := openFiltered(l, unix.ETH_P_IP, onlyOnLink(l, udpTo(dhcpServerPort)))
		if err != nil {
			return nil, err
		}
		open.sockets = append(open.sockets, heard)
		services = append(services, func(ctx context.Context) error {
			return listenRaw(ctx, heard, "IPv4 boot requests on "+l.Name, &s.stats, s.cfg.Log, d.explainIPv4)
		})
	}
	return services, nil
}

// onlyOnLink makes a filter drop frames for other hosts, and those of VLANs, which a packet socket also gets.
func onlyOnLink(l link, filter []bpf.Instruction) []bpf.Instruction {
	return append([]bpf.Instruction{
		bpf.LoadExtension{Num: bpf.ExtType},
		bpf.JumpIf{Cond: bpf.JumpGreaterThan, Val: unix.PACKET_MULTICAST, SkipTrue: 2},
		bpf.LoadExtension{Num: bpf.ExtInterfaceIndex},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: uint32(l.index), SkipTrue: 1},
		bpf.RetConstant{},
	}, filter...)
}
