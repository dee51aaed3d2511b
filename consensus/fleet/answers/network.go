package answers

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

var networkFormats = map[string]func(network) string{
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
	// Linux allows 64 bytes, and Debian's installer one less. Ubuntu leaves the domain out.
	if !plain.ValidFQDN(hostname) || (len(hostname) > 63 && format != "netplan") {
		return "", &Unsupported{PartHostname, "the installer takes up to 63 letters, digits, dashes and dots"}
	}
	n, err := networkOf(link)
	if err != nil {
		return "", err
	}
	n.hostname = hostname
	return write(n), nil
}

// Covers returns an *Unsupported if templates with only these network formats would drop a setting of the link. That
// happens if a user's file replaces one of two built-in templates that share the work.
func Covers(formats []string, link wire.Link) error {
	n, err := networkOf(link)
	if err != nil {
		return err
	}
	has := func(format string) bool { return slices.Contains(formats, format) }
	if has("kickstart") || has("netplan") || has("debian-script") || (has("proxmox") && has("proxmox-script")) {
		return nil
	}
	missing := "{{network:proxmox-script}}"
	if has("debian-args") {
		missing = "{{network:debian-script}}"
	} else if !has("proxmox") {
		missing = "{{network:proxmox}}"
	}
	var part string
	switch {
	case n.MTU != 0:
		part = PartMTU
	case len(n.Search) > 0:
		part = PartSearch
	case slices.ContainsFunc(n.others, wire.LinkRoute.IsDefault):
		part = PartGateway
	case len(n.others) > 0:
		part = PartRoutes
	case len(n.DNS) > 1 || (n.DHCP && len(n.DNS) > 0):
		part = PartDNS
	case n.DHCP:
		return nil
	case !has("debian-args") && (!has("proxmox") || n.gateway == "" || len(n.DNS) == 0):
		part = PartAddress
	default:
		return nil
	}
	return &Unsupported{part, "its templates do not use " + missing}
}

func networkOf(link wire.Link) (network, error) {
	n := network{Link: link}
	if err := n.check(); err != nil {
		return n, err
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
	return n, nil
}

func (n network) check() error {
	switch {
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

func (n network) netmask() string { return planning.Netmask(strconv.Itoa(n.address.Bits())) }
