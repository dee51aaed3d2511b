package takeover

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"syscall"
)

// From linux/rtnetlink.h and linux/if_addr.h.
const (
	attrVia             = 18 // RTA_VIA: a gateway of the other family
	attrAddressProtocol = 11 // IFA_PROTO
	lastKernelProtocol  = 3  // IFAPROT_KERNEL_LL
)

// kernelNetwork is the network as the kernel has it now.
type kernelNetwork struct {
	links     []net.Interface
	addresses []address
	routes    []route // those to one network are in the order in which the kernel prefers them
	// linkTo returns the interface through which a packet leaves, or "". from may be the zero address.
	linkTo func(from, to netip.Addr) string
}

// address is one that is valid beyond its link.
type address struct {
	link      string
	prefix    netip.Prefix
	peer      netip.Prefix // of a point-to-point address
	leased    bool         // it has a lifetime, as DHCP clients and SLAAC give theirs
	temporary bool         // an IPv6 privacy address
	tagged    bool         // a daemon has marked it with its own protocol number
}

// route is one that is not in the table of local addresses.
type route struct {
	link        string // empty if it has several next hops, or one of the other family
	to          netip.Prefix
	via, source netip.Addr
	metric      int
	protocol    byte
	otherTable  bool // it is not in the main table
	rejects     bool // blackhole, unreachable or prohibit
}

func readKernelNetwork() (k kernelNetwork, err error) {
	k.links, err = net.Interfaces()
	if err != nil {
		return k, fmt.Errorf("list network interfaces: %w", err)
	}
	names := linkNames{}
	for _, link := range k.links {
		names[string(binary.NativeEndian.AppendUint32(nil, uint32(link.Index)))] = link.Name
	}
	var addressErr, routeErr error
	k.addresses, addressErr = names.addresses()
	k.routes, routeErr = names.routes()
	k.linkTo = names.linkTo
	if err := errors.Join(addressErr, routeErr); err != nil {
		return k, fmt.Errorf("read the network configuration: %w", err)
	}
	return k, nil
}

// dump calls each with the header and the attributes of every entry of a table (rtnetlink(7)).
func dump(request int, each func(header []byte, attributes map[uint16][]byte)) error {
	table, err := syscall.NetlinkRIB(request, syscall.AF_UNSPEC)
	if err != nil {
		return err
	}
	return eachEntry(table, each)
}

func eachEntry(table []byte, each func(header []byte, attributes map[uint16][]byte)) error {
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

func (names linkNames) addresses() (all []address, err error) {
	err = dump(syscall.RTM_GETADDR, func(header []byte, attributes map[uint16][]byte) {
		bits, flags, index := int(header[1]), header[2], header[4:8]
		peer, _ := netip.AddrFromSlice(attributes[syscall.IFA_ADDRESS])
		addr, hasLocal := netip.AddrFromSlice(attributes[syscall.IFA_LOCAL])
		if !hasLocal {
			addr = peer
		}
		if !addr.IsGlobalUnicast() {
			return
		}
		a := address{link: names[string(index)], prefix: netip.PrefixFrom(addr, bits), leased: flags&syscall.IFA_F_PERMANENT == 0}
		if peer != addr {
			a.peer = netip.PrefixFrom(peer, bits).Masked()
		}
		a.temporary = addr.Is6() && flags&syscall.IFA_F_TEMPORARY != 0
		protocol := attributes[attrAddressProtocol]
		a.tagged = len(protocol) == 1 && protocol[0] > lastKernelProtocol && !isConfigured(protocol[0]) && !isLeased(protocol[0])
		all = append(all, a)
	})
	return all, err
}

func (names linkNames) routes() (all []route, err error) {
	err = dump(syscall.RTM_GETROUTE, func(header []byte, attributes map[uint16][]byte) {
		family, bits, table, protocol, kind := header[0], int(header[1]), header[4], header[5], header[7]
		isCached := binary.NativeEndian.Uint32(header[8:])&syscall.RTM_F_CLONED != 0
		if (family != syscall.AF_INET && family != syscall.AF_INET6) || table == syscall.RT_TABLE_LOCAL || isCached {
			return
		}
		to, isSpecific := netip.AddrFromSlice(attributes[syscall.RTA_DST])
		if !isSpecific {
			to = netip.IPv4Unspecified()
			if family == syscall.AF_INET6 {
				to = netip.IPv6Unspecified()
			}
		}
		r := route{to: netip.PrefixFrom(to, bits), protocol: protocol, otherTable: table != syscall.RT_TABLE_MAIN,
			rejects: kind != syscall.RTN_UNICAST}
		r.via, _ = netip.AddrFromSlice(attributes[syscall.RTA_GATEWAY])
		r.source, _ = netip.AddrFromSlice(attributes[syscall.RTA_PREFSRC])
		if metric := attributes[syscall.RTA_PRIORITY]; len(metric) == 4 {
			r.metric = int(min(binary.NativeEndian.Uint32(metric), math.MaxInt32))
		}
		if attributes[attrVia] == nil {
			r.link = names[string(attributes[syscall.RTA_OIF])]
		}
		all = append(all, r)
	})
	return all, err
}

// linkTo asks the kernel as ip route get does, so routing rules count. No packet is sent.
func (names linkNames) linkTo(from, to netip.Addr) (link string) {
	socket, err := syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_RAW|syscall.SOCK_CLOEXEC, syscall.NETLINK_ROUTE)
	if err != nil {
		return ""
	}
	defer func() { _ = syscall.Close(socket) }()
	if syscall.Sendto(socket, routeRequest(from, to), 0, &syscall.SockaddrNetlink{Family: syscall.AF_NETLINK}) != nil {
		return ""
	}
	response := make([]byte, 8192)
	size, _, err := syscall.Recvfrom(socket, response, 0)
	if err != nil {
		return ""
	}
	// A response that is an error, such as "no route", has no entry.
	_ = eachEntry(response[:size], func(_ []byte, attributes map[uint16][]byte) {
		link = names[string(attributes[syscall.RTA_OIF])]
	})
	return link
}

func routeRequest(from, to netip.Addr) []byte {
	request := make([]byte, syscall.SizeofNlMsghdr+syscall.SizeofRtMsg)
	header := request[syscall.SizeofNlMsghdr:]
	header[0] = syscall.AF_INET
	if to.Is6() {
		header[0] = syscall.AF_INET6
	}
	header[1] = byte(to.BitLen())
	header[2] = byte(from.BitLen())
	add := func(kind uint16, addr netip.Addr) {
		request = binary.NativeEndian.AppendUint16(request, uint16(syscall.SizeofRtAttr+addr.BitLen()/8))
		request = binary.NativeEndian.AppendUint16(request, kind)
		request = append(request, addr.AsSlice()...)
	}
	add(syscall.RTA_DST, to)
	if from.IsValid() {
		add(syscall.RTA_SRC, from)
	}
	binary.NativeEndian.PutUint32(request, uint32(len(request)))
	binary.NativeEndian.PutUint16(request[4:], syscall.RTM_GETROUTE)
	binary.NativeEndian.PutUint16(request[6:], syscall.NLM_F_REQUEST)
	return request
}

// isConfigured reports whether a protocol number is that of ip, ifupdown, networkd or NetworkManager.
func isConfigured(protocol byte) bool {
	return protocol == syscall.RTPROT_UNSPEC || protocol == syscall.RTPROT_BOOT || protocol == syscall.RTPROT_STATIC
}

func isLeased(protocol byte) bool {
	return protocol == syscall.RTPROT_DHCP || protocol == syscall.RTPROT_RA
}
