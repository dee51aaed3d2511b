package answers

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// optional formats a value, unless it is empty.
func optional[T comparable](format string, value T) string {
	var empty T
	if value == empty {
		return ""
	}
	return fmt.Sprintf(format, value)
}

// kickstart returns the network command. The command has no option for routes, and none for search domains in older
// releases. For those, a %post section adds a complete NetworkManager profile that takes precedence.
func kickstart(n network) string {
	text := "network --device=" + n.MAC + " --hostname=" + n.hostname
	method := "method=auto\n"
	if n.DHCP {
		text += " --bootproto=dhcp"
	} else {
		// The installer keeps its lease, with which it has reached the node.
		text += " --no-activate --bootproto=static --ip=" + n.address.Addr().String() + " --netmask=" + n.netmask()
		method = "method=manual\naddress1=" + n.address.String() + optional(",%s", n.gateway) + "\n"
	}
	text += optional(" --gateway=%s", n.gateway) + optional(" --nameserver=%s", strings.Join(n.DNS, ",")) +
		optional(" --mtu=%d", n.MTU)
	if len(n.others) == 0 && len(n.Search) == 0 {
		return text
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
	return text + "END\n%end"
}

// netplan returns what follows "network:" on one line, so that it fits any indentation.
func netplan(n network) string {
	var routes []string
	for _, route := range n.Routes {
		next := cmp.Or(optional("via: %s", route.Via), "scope: link")
		routes = append(routes, "{to: "+route.To+", "+next+optional(", on-link: %t", route.OnLink)+
			optional(", metric: %d", route.Metric)+"}")
	}
	return fmt.Sprintf(`{version: 2, ethernets: {boot: {match: {macaddress: "%s"}, dhcp4: %t, addresses: [%s], `+
		`routes: [%s], nameservers: {addresses: [%s], search: [%s]}%s}}}`,
		n.MAC, n.DHCP, strings.Join(n.Addresses, ""), strings.Join(routes, ", "), strings.Join(n.DNS, ", "),
		optional(`"%s"`, strings.Join(n.Search, `", "`)), optional(", mtu: %d", n.MTU))
}

// debianArgs returns kernel arguments, because Debian's installer configures the network before it loads a preseed.
// It cannot add routes, so it keeps DHCP if it might need them to reach the node or the mirror.
func debianArgs(n network) string {
	if n.DHCP || len(n.others) > 0 {
		return "netcfg/get_nameservers="
	}
	return "netcfg/disable_autoconfig=true netcfg/confirm_static=true netcfg/get_ipaddress=" +
		n.address.Addr().String() + " netcfg/get_netmask=" + n.netmask() + " netcfg/get_gateway=" +
		cmp.Or(n.gateway, "none") + " netcfg/get_nameservers=" + n.firstDNS()
}

// debianScript returns one shell command for a preseed's late_command, which configures the OS in /target.
func debianScript(n network) string {
	commands := []string{"true"}
	if host, _, hasDomain := strings.Cut(n.hostname, "."); hasDomain { // the installer prefers the DHCP server's domain
		commands = append(commands, "sed -i 's/^127.0.1.1.*/127.0.1.1 "+n.hostname+" "+host+"/' /target/etc/hosts")
	}
	dns, search := strings.Join(n.DNS, " "), strings.Join(n.Search, " ")
	stanza := `dhcp\n`
	if !n.DHCP {
		stanza = `static\n\taddress ` + n.address.String() + `\n` + optional(`\tgateway %s\n`, n.gateway)
		commands = append(commands, "printf '"+n.resolvConf()+"' >/target/etc/resolv.conf")
	} else if dns != "" || search != "" { // Debian 12 has dhclient, and Debian 13 has dhcpcd
		const appendTo = "{ [ ! -e /target/etc/%[1]s ] || printf '%[2]s' >>/target/etc/%[1]s; }"
		commands = append(commands,
			fmt.Sprintf(appendTo, "dhcp/dhclient.conf",
				optional(`supersede domain-name-servers %s;\n`, strings.Join(n.DNS, ", "))+
					optional(`supersede domain-search "%s";\n`, strings.Join(n.Search, `", "`))),
			fmt.Sprintf(appendTo, "dhcpcd.conf",
				optional(`static domain_name_servers=%s\n`, dns)+optional(`static domain_search=%s\n`, search)))
	}
	// ifupdown ignores the mtu option with DHCP.
	options := optional(`\tpre-up ip link set dev $IFACE mtu %d\n`, n.MTU) + n.routeOptions()
	if !n.DHCP || options != "" {
		commands = append(commands, "nic=$(grep -l "+n.MAC+` /sys/class/net/*/address | cut -d / -f 5) && [ -n "$nic" ]`,
			"mkdir -p /target/etc/network",
			`printf 'source /etc/network/interfaces.d/*\n\nauto lo\niface lo inet loopback\n\nauto %s\niface %s inet `+
				stanza+options+`' "$nic" "$nic" >/target/etc/network/interfaces`)
	}
	return strings.Join(commands, " && ")
}

// proxmox returns the body of the [network] section. The installer requires a gateway and a DNS server, but does not
// use them. The machine's own address fills a gap until proxmoxScript removes it.
func proxmox(n network) string {
	if n.DHCP {
		return `source = "from-dhcp"`
	}
	own := n.address.Addr().String()
	return fmt.Sprintf("source = \"from-answer\"\ncidr = %q\ngateway = %q\ndns = %q\nfilter.ID_NET_NAME_MAC = \"*%s\"",
		n.address, cmp.Or(n.gateway, own), cmp.Or(n.firstDNS(), own), strings.ReplaceAll(n.MAC, ":", ""))
}

// proxmoxFQDN gives a name a domain, which the installer requires.
func proxmoxFQDN(n network) string {
	if strings.Contains(n.hostname, ".") {
		return n.hostname
	}
	return n.hostname + ".home.arpa"
}

// proxmoxScript returns the commands of a first-boot script that add what the [network] section cannot express.
func proxmoxScript(n network) string {
	var commands, edits []string
	if !n.DHCP || len(n.DNS) > 0 {
		commands = append(commands, "sed -i /^nameserver/d /etc/resolv.conf")
	}
	if len(n.Search) > 0 {
		commands = append(commands, "sed -i /^search/d /etc/resolv.conf")
	}
	commands = append(commands, "printf '"+n.resolvConf()+"' >>/etc/resolv.conf")
	replacesLeasedGateway := n.DHCP && slices.ContainsFunc(n.others, wire.LinkRoute.IsDefault)
	if replacesLeasedGateway || (!n.DHCP && n.gateway == "") {
		edits = append(edits, `-e '/^\tgateway /d'`)
	}
	if options := optional(`\tmtu %d\n`, n.MTU) + n.routeOptions(); options != "" {
		edits = append(edits, `-e 's,^\taddress .*,&\n`+strings.TrimSuffix(options, `\n`)+`,'`)
	}
	if n.MTU != 0 {
		commands = append(commands, `port=$(sed -n 's/^\tbridge-ports //p' /etc/network/interfaces)`)
		edits = append(edits, fmt.Sprintf(`-e "s/^iface $port inet manual/&\n\tmtu %d/"`, n.MTU))
	}
	if len(edits) > 0 {
		commands = append(commands, "sed -i "+strings.Join(edits, " ")+" /etc/network/interfaces", "ifreload -a")
	}
	return strings.Join(commands, "\n")
}

// resolvConf returns the lines of resolv.conf, with the escapes of printf.
func (n network) resolvConf() string {
	return optional(`search %s\n`, strings.Join(n.Search, " ")) +
		optional(`nameserver %s\n`, strings.Join(n.DNS, `\nnameserver `))
}

// routeOptions returns the lines of an ifupdown stanza that add the routes, with the escapes of printf and sed.
func (n network) routeOptions() (text string) {
	for _, route := range n.others {
		text += `\tpost-up ip route replace ` + route.To + optional(" via %s", route.Via) + " dev $IFACE" +
			optional(" metric %d", route.Metric)
		if route.OnLink {
			text += " onlink"
		}
		text += `\n`
	}
	return text
}

func (n network) firstDNS() string { return strings.Join(n.DNS[:min(len(n.DNS), 1)], "") }
