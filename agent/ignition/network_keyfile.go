package ignition

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

const (
	// keyfilePriority is below that of the user's own profiles, so that those win, and above that of the
	// ones that NetworkManager makes up.
	keyfilePriority = -50
	// staticMetric puts routes without a metric before all others, as networkd does.
	staticMetric = "0"
	// noTimeout is NetworkManager's value for infinity.
	noTimeout = 1<<31 - 1
)

// keyfiles describes the links as in nm-settings-keyfile(5).
func keyfiles(links []wire.Link) (files []networkFile) {
	for _, l := range links {
		f := networkFile{name: "lpmos-" + l.Name + ".nmconnection"}
		bond := bondOf(l, links)
		f.section("connection")
		f.set("id", "lpmos-"+l.Name)
		f.set("uuid", profileID(l.Name))
		f.set("autoconnect-priority", keyfilePriority)
		if bond != "" {
			f.set("master", bond)
			f.set("slave-type", "bond")
		}
		keyfileDevice(&f, l)
		if bond == "" {
			keyfileAddresses(&f, l)
		}
		files = append(files, f)
	}
	return files
}

// profileID is how a VLAN names its parent, whose interface name is not known.
func profileID(link string) string { return disk.MakeGUID("lpmos link " + link).String() }

// keyfileDevice ends the section "connection" and says what kind of link this is.
func keyfileDevice(f *networkFile, l wire.Link) {
	switch {
	case l.Bond != nil:
		f.set("type", "bond")
		f.set("interface-name", l.Name)
		f.section("bond")
		f.set("mode", l.Bond.Mode)
		f.set("miimon", 100)
		f.set("lacp_rate", l.Bond.LACPRate)
		f.set("xmit_hash_policy", l.Bond.Hash)
		f.section("ethernet")
		f.set("cloned-mac-address", l.MAC)
	case l.VLAN != nil:
		f.set("type", "vlan")
		f.set("interface-name", l.Name)
		f.section("vlan")
		f.set("id", l.VLAN.ID)
		f.set("parent", profileID(l.VLAN.Parent))
		f.section("ethernet")
	default:
		f.set("type", "ethernet")
		f.section("ethernet")
		f.set("mac-address", l.MAC)
	}
	f.set("cloned-mac-address", l.SetMAC)
	f.set("mtu", l.MTU)
}

func keyfileAddresses(f *networkFile, l wire.Link) {
	v4, v6 := ofFamily(l, false), ofFamily(l, true)
	// Without a router, NetworkManager would give up such a link, static address and all. So IPv6 waits forever, and
	// a link-local IPv4 address completes the activation, which the boot waits for.
	mayLackRouter := l.RA && len(v6.Addresses) > 0 && !l.DHCP && !hasAddress(v4)
	f.section("ipv4")
	switch {
	case l.DHCP:
		f.set("method", "auto")
		f.set("route-metric", l.DHCPMetric)
		keyfileFamily(f, v4)
	case hasAddress(v4):
		f.set("method", "manual")
		f.set("route-metric", staticMetric)
		keyfileFamily(f, v4)
	case mayLackRouter:
		f.set("method", "link-local")
	default:
		f.set("method", "disabled")
	}
	f.section("ipv6")
	switch {
	case !hasAddress(l):
		f.set("method", "disabled")
		return
	case mayLackRouter:
		f.set("method", "auto")
		f.set("addr-gen-mode", "eui64")
		f.set("ra-timeout", noTimeout)
	case l.RA:
		f.set("method", "auto")
	case l.DHCP6:
		f.set("method", "dhcp")
	case hasAddress(v6): // with auto, a link without router advertisements would fail
		f.set("method", "manual")
	default:
		f.set("method", "auto")
	}
	keyfileFamily(f, v6)
}

// ofFamily returns a link's addresses, routes and DNS servers for either IPv4 or IPv6.
func ofFamily(l wire.Link, ipv6 bool) wire.Link {
	isOther := func(address string) bool { return strings.Contains(address, ":") != ipv6 }
	return wire.Link{Search: l.Search, Addresses: slices.DeleteFunc(slices.Clone(l.Addresses), isOther), DNS: slices.DeleteFunc(slices.Clone(l.DNS), isOther),
		Routes: slices.DeleteFunc(slices.Clone(l.Routes), func(r wire.LinkRoute) bool { return isOther(r.To) })}
}

func keyfileFamily(f *networkFile, l wire.Link) {
	for i, address := range l.Addresses {
		f.set(fmt.Sprint("address", i+1), address)
	}
	for i, r := range l.Routes {
		key, route := fmt.Sprint("route", i+1), r.To+","+cmp.Or(r.Via, "0.0.0.0")
		if r.Via == "" && strings.Contains(r.To, ":") {
			route = r.To + ",::"
		}
		if r.Metric != 0 {
			route += fmt.Sprint(",", r.Metric)
		}
		f.set(key, route)
		var options []string
		if r.OnLink {
			options = append(options, "onlink=true")
		}
		if r.Source != "" {
			options = append(options, "src="+r.Source)
		}
		f.set(key+"_options", strings.Join(options, ","))
	}
	if len(l.Search) > 0 {
		f.set("dns-search", strings.Join(l.Search, ";")+";")
	}
	if len(l.DNS) > 0 {
		f.set("dns", strings.Join(l.DNS, ";")+";")
	}
}
