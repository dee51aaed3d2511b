package answers

import (
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

var networkFormats = map[string]func(network) (string, error){
	"kickstart":      kickstart,
	"netplan":        netplan,
	"debian-args":    debianArgs,
	"debian-script":  debianScript,
	"proxmox":        proxmox,
	"proxmox-fqdn":   proxmoxFQDN,
	"proxmox-script": proxmoxScript,
}

// network is a link whose values need no quoting in any format.
type network struct {
	wire.Link
	hostname string
	address  netip.Prefix // invalid with DHCP
	// gateway is the default route, if it is one that every installer's own syntax can express. It is not in others.
	gateway string
	others  []wire.LinkRoute
}

// Network returns the value of {{network:FORMAT}}. The link has DHCP or one IPv4 address, and its MAC may be the text
// {{mac}}. The error is an *Unsupported if the installer cannot carry a value.
func Network(format string, link wire.Link, hostname string) (string, error) {
	write := networkFormats[format]
	if write == nil {
		return "", Check("network:" + format)
	}
	n := network{Link: link, hostname: hostname}
	if err := n.check(); err != nil {
		return "", err
	}
	if !link.DHCP {
		n.address = netip.MustParsePrefix(link.Addresses[0])
	}
	for _, route := range link.Routes {
		via, _ := netip.ParseAddr(route.Via) // no prefix contains the zero address
		if n.gateway == "" && route.IsDefault() && route.Metric == 0 && n.address.Contains(via) {
			n.gateway = route.Via
		} else {
			n.others = append(n.others, route)
		}
	}
	return write(n)
}

func (n network) check() error {
	switch {
	case !plain.ValidFQDN(n.hostname):
		return fmt.Errorf("%s is not a valid hostname", plain.Quote(n.hostname))
	case n.MAC != "{{mac}}" && !plain.ValidMAC(n.MAC):
		return fmt.Errorf("%s is not a valid MAC address", plain.Quote(n.MAC))
	case n.DHCP && len(n.Addresses) > 0, !n.DHCP && (len(n.Addresses) != 1 || !isIPv4Prefix(n.Addresses[0])):
		return &Unsupported{PartAddress, "an installer takes either DHCP or one IPv4 address"}
	case slices.ContainsFunc(n.DNS, func(server string) bool { return !isIPv4(server) }):
		return &Unsupported{PartDNS, "an installer takes only IPv4 DNS servers"}
	case slices.ContainsFunc(n.Search, func(domain string) bool { return !plain.ValidFQDN(domain) }):
		return &Unsupported{PartSearch, "an installer takes only search domains of letters, digits, dashes and dots"}
	}
	for _, route := range n.Routes {
		if !isIPv4Prefix(route.To) || (route.Via != "" && !isIPv4(route.Via)) || route.Source != "" {
			return &Unsupported{PartRoutes, "an installer takes only IPv4 routes without a source address"}
		}
	}
	return nil
}

func isIPv4(text string) bool {
	address, err := netip.ParseAddr(text)
	return err == nil && address.Is4()
}

func isIPv4Prefix(text string) bool {
	prefix, err := netip.ParsePrefix(text)
	return err == nil && prefix.Addr().Is4()
}

func (n network) netmask() string { return net.IP(net.CIDRMask(n.address.Bits(), 32)).String() }
