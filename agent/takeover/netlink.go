package takeover

import (
	"encoding/binary"
	"net"
	"net/netip"
	"syscall"
)

// address is one that is valid beyond its link.
type address struct {
	link   string
	prefix netip.Prefix
	leased bool // it has a lifetime, as DHCP clients give theirs
}

// route is one of the main table of IPv4.
type route struct {
	link   string // empty if it has several next hops, or one of IPv6
	to     netip.Prefix
	via    netip.Addr
	leased bool // its protocol is DHCP
}

// dump calls each with the header and the attributes of every entry of a table (rtnetlink(7)).
func dump(request, family int, each func(header []byte, attributes map[uint16][]byte)) error {
	table, err := syscall.NetlinkRIB(request, family)
	if err != nil {
		return err
	}
	messages, err := syscall.ParseNetlinkMessage(table)
	for _, m := range messages {
		list, notAnEntry := syscall.ParseNetlinkRouteAttr(&m)
		if notAnEntry != nil {
			continue
		}
		attributes := map[uint16][]byte{}
		for _, a := range list {
			attributes[a.Attr.Type] = a.Value
		}
		each(m.Data, attributes)
	}
	return err
}

// linkNames are those of the interfaces, by their index as netlink writes it.
type linkNames map[string]string

func readLinkNames() (linkNames, error) {
	all, err := net.Interfaces()
	names := linkNames{}
	for _, link := range all {
		names[string(binary.NativeEndian.AppendUint32(nil, uint32(link.Index)))] = link.Name
	}
	return names, err
}

func (names linkNames) addresses() (all []address, err error) {
	err = dump(syscall.RTM_GETADDR, syscall.AF_UNSPEC, func(header []byte, attributes map[uint16][]byte) {
		addr, hasLocal := netip.AddrFromSlice(attributes[syscall.IFA_LOCAL]) // then IFA_ADDRESS may be a peer's
		if !hasLocal {
			addr, _ = netip.AddrFromSlice(attributes[syscall.IFA_ADDRESS])
		}
		bits, flags, index := header[1], header[2], header[4:8]
		if addr.IsGlobalUnicast() {
			all = append(all, address{names[string(index)], netip.PrefixFrom(addr, int(bits)), flags&syscall.IFA_F_PERMANENT == 0})
		}
	})
	return all, err
}

// routes lists those to one network in the order in which the kernel prefers them.
func (names linkNames) routes() (all []route, err error) {
	const otherFamilyVia = 18 // RTA_VIA
	err = dump(syscall.RTM_GETROUTE, syscall.AF_INET, func(header []byte, attributes map[uint16][]byte) {
		bits, table, protocol, kind := header[1], header[4], header[5], header[7]
		if table != syscall.RT_TABLE_MAIN || kind != syscall.RTN_UNICAST {
			return
		}
		var to [4]byte
		copy(to[:], attributes[syscall.RTA_DST])
		r := route{to: netip.PrefixFrom(netip.AddrFrom4(to), int(bits)), leased: protocol == syscall.RTPROT_DHCP}
		r.via, _ = netip.AddrFromSlice(attributes[syscall.RTA_GATEWAY])
		if attributes[otherFamilyVia] == nil {
			r.link = names[string(attributes[syscall.RTA_OIF])]
		}
		all = append(all, r)
	})
	return all, err
}
