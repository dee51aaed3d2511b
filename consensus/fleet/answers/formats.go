package answers

import (
	"cmp"
	"fmt"
	"strings"
)

// optional formats a value, unless it is empty.
func optional[T comparable](format string, value T) string {
	var empty T
	if value == empty {
		return ""
	}
	return fmt.Sprintf(format, value)
}

// kickstart returns the network command. That has no option for routes, and none for search domains in older
// releases, so those need a %post section with a complete NetworkManager profile.
func kickstart(n network) (string, error) {
	text := "network --device=" + n.MAC + " --hostname=" + n.hostname
	method := "method=auto\n"
	if n.DHCP {
		text += " --bootproto=dhcp"
	} else {
		text += " --bootproto=static --ip=" + n.address.Addr().String() + " --netmask=" + n.netmask()
		method = "method=manual\naddress1=" + n.address.String() + optional(",%s", n.gateway) + "\n"
	}
	text += optional(" --gateway=%s", n.gateway) + optional(" --nameserver=%s", strings.Join(n.DNS, ",")) +
		optional(" --mtu=%d", n.MTU)
	if len(n.others) == 0 && len(n.Search) == 0 {
		return text, nil
	}
	text += "\n%post --erroronfail\numask 077\ncat >/etc/NetworkManager/system-connections/lpmos.nmconnection <<'END'\n" +
		"[connection]\nid=lpmos\ntype=ethernet\nautoconnect-priority=100\n" +
		"[ethernet]\nmac-address=" + n.MAC + "\n" + optional("mtu=%d\n", n.MTU) + "[ipv4]\n" + method +
		optional("dns=%s;\n", strings.Join(n.DNS, ";")) + optional("dns-search=%s;\n", strings.Join(n.Search, ";"))
	for i, route := range n.others {
		text += fmt.Sprintf("route%d=%s,%s%s\n", i+1, route.To, cmp.Or(route.Via, "0.0.0.0"), optional(",%d", route.Metric))
		if route.OnLink {
			text += fmt.Sprintf("route%d_options=onlink=true\n", i+1)
		}
	}
	return text + "END\n%end", nil
}

// netplan returns what follows "network:" on one line, so that it fits any indentation.
func netplan(n network) (string, error) {
	var routes []string
	for _, route := range n.Routes {
		next := cmp.Or(optional("via: %s", route.Via), "scope: link")
		routes = append(routes, "{to: "+route.To+", "+next+optional(", on-link: %t", route.OnLink)+
			optional(", metric: %d", route.Metric)+"}")
	}
	return fmt.Sprintf(`{version: 2, ethernets: {boot: {match: {macaddress: "%s"}, dhcp4: %t, addresses: [%s], `+
		`routes: [%s], nameservers: {addresses: [%s], search: [%s]}%s}}}`,
		n.MAC, n.DHCP, strings.Join(n.Addresses, ""), strings.Join(routes, ", "), strings.Join(n.DNS, ", "),
		optional(`"%s"`, strings.Join(n.Search, `", "`)), optional(", mtu: %d", n.MTU)), nil
}

// debianArgs returns kernel arguments, because Debian's installer configures the network before it loads a preseed.
func debianArgs(n network) (string, error) {
	host, domain, _ := strings.Cut(n.hostname, ".")
	text := "hostname=" + host + " domain=" + domain
	if n.DHCP {
		return text + " netcfg/get_nameservers=", nil
	}
	return text + " netcfg/disable_autoconfig=true netcfg/confirm_static=true netcfg/get_ipaddress=" +
		n.address.Addr().String() + " netcfg/get_netmask=" + n.netmask() + " netcfg/get_gateway=" +
		cmp.Or(n.gateway, "none") + " netcfg/get_nameservers=" + strings.Join(n.DNS[:min(len(n.DNS), 1)], ""), nil
}

func debianScript(network) (string, error) { return "true", nil }

func proxmox(n network) (string, error) {
	switch {
	case n.DHCP:
		return `source = "from-dhcp"`, nil
	case n.gateway == "":
		return "", &Unsupported{PartAddress, "the Proxmox VE installer requires a gateway with a static address"}
	case len(n.DNS) == 0:
		return "", &Unsupported{PartAddress, "the Proxmox VE installer requires a DNS server with a static address"}
	}
	return fmt.Sprintf("source = \"from-answer\"\ncidr = %q\ngateway = %q\ndns = %q\nfilter.ID_NET_NAME_MAC = \"*%s\"",
		n.address, n.gateway, n.DNS[0], strings.ReplaceAll(n.MAC, ":", "")), nil
}

// proxmoxFQDN gives a name a domain, which the installer requires.
func proxmoxFQDN(n network) (string, error) {
	if strings.Contains(n.hostname, ".") {
		return n.hostname, nil
	}
	return n.hostname + ".home.arpa", nil
}

func proxmoxScript(network) (string, error) { return "true", nil }
