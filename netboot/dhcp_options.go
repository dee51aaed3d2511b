package netboot

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
)

// Options are the DHCP options besides a network's address, router and name servers. Unset ones are not sent.
type Options struct {
	Domain string           // option 15
	Search []string         // option 119
	NTP    []netip.Addr     // option 42
	Routes []Route          // option 121, and 249 on request
	MTU    int              // option 26; 0: not sent
	Custom map[uint8][]byte // any other option, encoded

	Routers   []netip.Addr  // additional routers (option 3)
	LeaseTime time.Duration // for operating systems (option 51); 0: LeaseUsual

	// NextServer and BootFile (options 66 and 67) are for machines that this node cannot boot.
	NextServer netip.Addr
	BootFile   string

	// OwnRouters and OwnDNS are a machine's, and replace its network's unless they are nil. If empty, none is sent.
	OwnRouters, OwnDNS []netip.Addr
}

// override returns o with the options that are set in m replaced.
func (o Options) override(m Options) Options {
	o.Domain, o.MTU, o.LeaseTime = cmp.Or(m.Domain, o.Domain), cmp.Or(m.MTU, o.MTU), cmp.Or(m.LeaseTime, o.LeaseTime)
	if m.Search != nil {
		o.Search = m.Search
	}
	if m.OwnRouters != nil {
		o.OwnRouters = m.OwnRouters
	}
	if m.OwnDNS != nil {
		o.OwnDNS = m.OwnDNS
	}
	if m.NTP != nil {
		o.NTP = m.NTP
	}
	if m.Routes != nil {
		o.Routes = m.Routes
	}
	if m.NextServer.IsValid() {
		o.NextServer, o.BootFile = m.NextServer, m.BootFile
	}
	if len(m.Custom) > 0 {
		own := maps.Collect(maps.All(o.Custom))
		maps.Copy(own, m.Custom)
		o.Custom = own
	}
	return o
}

// Route is a static route.
type Route struct {
	To  netip.Prefix
	Via netip.Addr
}

// ParseRoute reads "10.8.0.0/16 via 10.77.0.254".
func ParseRoute(s string) (Route, error) {
	to, via, ok := strings.Cut(s, " via ")
	if !ok {
		return Route{}, fmt.Errorf("invalid route %.60q: use NETWORK via ROUTER, for example 10.8.0.0/16 via 10.77.0.254", s)
	}
	var r Route
	var err error
	if r.To, err = netip.ParsePrefix(strings.TrimSpace(to)); err != nil || !r.To.Addr().Is4() || r.To != r.To.Masked() {
		return Route{}, fmt.Errorf("route %.60q: %.40q is not an IPv4 network", s, to)
	}
	if r.Via, err = netip.ParseAddr(strings.TrimSpace(via)); err != nil || !r.Via.Is4() {
		return Route{}, fmt.Errorf("route %.60q: %.40q is not an IPv4 address", s, via)
	}
	return r, nil
}

// String is the form ParseRoute reads.
func (r Route) String() string { return r.To.String() + " via " + r.Via.String() }

// ParseOption reads the value of an option that has no key of its own: "text:lab",
// "ip:10.0.0.1+10.0.0.2" (or with a comma), "hex:0a00", "u8:5", "u16:1500", "u32:3600" or "flag:true".
func ParseOption(s string) ([]byte, error) {
	kind, value, _ := strings.Cut(s, ":")
	f := func(err error) error {
		return fmt.Errorf("option value %.60q: %w", s, err)
	}
	var out []byte
	switch kind {
	case "text":
		out = []byte(value)
	case "hex":
		b, err := hex.DecodeString(strings.NewReplacer(" ", "", ":", "").Replace(value))
		if err != nil {
			return nil, f(errors.New("must be an even number of hexadecimal digits"))
		}
		out = b
	case "ip":
		for one := range strings.SplitSeq(strings.ReplaceAll(value, ",", "+"), "+") {
			a, err := netip.ParseAddr(strings.TrimSpace(one))
			if err != nil || !a.Is4() {
				return nil, f(fmt.Errorf("%.40q is not an IPv4 address; separate multiple addresses with a comma or a plus sign", one))
			}
			out = append(out, a.AsSlice()...)
		}
	case "u8", "u16", "u32":
		bits, _ := strconv.Atoi(kind[1:])
		n, err := strconv.ParseUint(value, 10, bits)
		if err != nil {
			return nil, f(fmt.Errorf("must be a number from 0 to %d", uint64(1)<<bits-1))
		}
		out = binary.BigEndian.AppendUint32(nil, uint32(n))[4-bits/8:]
	case "flag":
		yes, err := strconv.ParseBool(value)
		if err != nil {
			return nil, f(errors.New("must be true or false"))
		}
		out = []byte{0}
		if yes {
			out[0] = 1
		}
	default:
		return nil, f(errors.New("must start with a type prefix (text:, ip:, hex:, u8:, u16:, u32: or flag:)"))
	}
	if len(out) == 0 || len(out) > maxCustom {
		return nil, f(fmt.Errorf("%d bytes long; must be 1 to %d", len(out), maxCustom))
	}
	return out, nil
}

// maxCustom is the longest value that still fits the largest reply.
const maxCustom = 1024

// CheckOption says why an option cannot be configured by its number; nil if it can.
func CheckOption(code int) error {
	keys := map[int]string{1: "the network's prefix length", 3: "router", 6: "dns", 15: "domain", 26: "mtu", 42: "ntp", 51: "lease_time", 66: "next_server", 67: "boot_file", 119: "search", 121: "routes", 249: "routes"}
	switch key, has := keys[code]; {
	case code < 1 || code > 254:
		return fmt.Errorf("invalid DHCP option number %d", code)
	case has:
		return fmt.Errorf("option %d is set by %s", code, key)
	case code >= 50 && code <= 61, slices.Contains([]int{82, 93, 97, 175}, code):
		return fmt.Errorf("option %d is managed by the DHCP server and cannot be set", code)
	}
	return nil
}

// searchList encodes domains (RFC 3397) without compression, which some clients cannot read.
func searchList(domains []string) []byte {
	var out []byte
	for _, d := range domains {
		for label := range strings.SplitSeq(strings.TrimSuffix(d, "."), ".") {
			out = append(append(out, byte(len(label))), label...)
		}
		out = append(out, 0)
	}
	return out
}

// ValidateDomain says what is wrong with a domain's name.
func ValidateDomain(d string) error {
	if len(d) > 253 {
		return fmt.Errorf("domain %.60q… is longer than 253 characters", d)
	}
	for label := range strings.SplitSeq(strings.TrimSuffix(d, "."), ".") {
		ok := len(label) >= 1 && len(label) <= 63 && label[0] != '-'
		for _, c := range []byte(label) {
			ok = ok && (c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' || c == '_')
		}
		if !ok {
			return fmt.Errorf("domain %.60q: %.63q is not a valid DNS label", d, label)
		}
	}
	return nil
}

// classless encodes routes (RFC 3442). Clients that use them ignore option 3, so it adds the default.
func classless(routes []Route, router netip.Addr) []byte {
	var out []byte
	everywhere := false
	for _, r := range routes {
		bits := r.To.Bits()
		everywhere = everywhere || bits == 0
		to := r.To.Addr().As4()
		out = append(append(out, byte(bits)), to[:(bits+7)/8]...)
		out = append(out, r.Via.AsSlice()...)
	}
	if !everywhere && router.IsValid() {
		out = append(append(out, 0), router.AsSlice()...)
	}
	return out
}

// apply adds the options that the client requests, or all if it sends no request list.
func (o Options) apply(p *dhcpv4.DHCPv4, req request, router netip.Addr) {
	add := func(code uint8, value []byte) {
		if len(value) > 0 && (req.wants(code) || req.pkt.Options[optParameters] == nil) {
			p.Options[code] = value
		}
	}
	add(optDomain, []byte(o.Domain))
	add(optSearch, searchList(o.Search))
	add(optNTP, addrList(o.NTP))
	if o.MTU != 0 {
		add(optMTU, binary.BigEndian.AppendUint16(nil, uint16(o.MTU)))
	}
	if len(o.Routes) > 0 {
		add(optRoutes, classless(o.Routes, router))
		if req.wants(optRoutesMS) {
			p.Options[optRoutesMS] = classless(o.Routes, router)
		}
	}
	for code, value := range o.Custom {
		if code == optVendorInfo && req.machine.Firmware.Netboots() {
			continue // firmware reads it as instructions for PXE
		}
		add(code, value)
	}
}

// dispensable lists the options that a reply can do without, least important (custom ones) first.
func dispensable(p *dhcpv4.DHCPv4) []uint8 {
	known := []uint8{optSearch, optNTP, optRoutesMS, optDomain, optMTU, optClientID, optRebinding, optRenewal, optTFTPServer, optDNS, optRoutes, optClientUUID, optMessageText}
	needed := []uint8{optMessageType, optServerID, optLeaseTime, optSubnetMask, optRouter, optBootFile, optRelayInfo, optVendorClass, optIPXE}
	if p.Options[optVendorClass] != nil {
		needed = append(needed, optVendorInfo) // a proxy's PXE instructions, not a custom option
	}
	var out []uint8
	for _, code := range slices.Sorted(maps.Keys(p.Options)) {
		if !slices.Contains(known, code) && !slices.Contains(needed, code) {
			out = append(out, code)
		}
	}
	slices.Reverse(out)
	return append(out, known...)
}

// addrList encodes a list of addresses, leaving out invalid ones.
func addrList(addrs []netip.Addr) (out []byte) {
	for _, a := range addrs {
		out = append(out, a.AsSlice()...)
	}
	return out
}
