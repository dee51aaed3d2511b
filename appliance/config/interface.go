package config

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/netboot"
)

// Interface is one interface to serve; nothing is touched that is not named here.
type Interface struct {
	Name           string   `yaml:"name"`
	Mode           string   `yaml:"mode"`
	Range          string   `yaml:"range,omitempty"`
	Router         Several  `yaml:"router,omitempty"`
	DNS            []string `yaml:"dns,omitempty"`
	NetworkOptions `yaml:",inline"`

	BesideOtherServer bool      `yaml:"beside_other_server,omitempty"`
	NoProbe           bool      `yaml:"no_probe,omitempty"`
	Networks          []Network `yaml:"networks,omitempty"`
}

// Network is an additional network behind an interface.
type Network struct {
	Network        string   `yaml:"network"`
	Relays         []string `yaml:"relays,omitempty"`
	Range          string   `yaml:"range,omitempty"`
	Router         Several  `yaml:"router,omitempty"`
	DNS            []string `yaml:"dns,omitempty"`
	NetworkOptions `yaml:",inline"`
}

// place is an interface or a network of it while its settings are read.
type place struct {
	in  *Interface
	net *Network // nil: the interface itself
}

func (p place) basics() (ranged *string, router *Several, dns *[]string, opts *NetworkOptions) {
	if p.net != nil {
		return &p.net.Range, &p.net.Router, &p.net.DNS, &p.net.NetworkOptions
	}
	return &p.in.Range, &p.in.Router, &p.in.DNS, &p.in.NetworkOptions
}

// setting is one thing an interface or a network can be told. From this table come
// the form of flags, the reference file and what a mistyped key is compared with.
type setting struct {
	name    string
	doc     string
	example string // as a file has it
	where   string // "interface", "network", or empty for both
	get     func(place) []string
	set     func(place, string) error
}

func one(field func(place) *string) (func(place) []string, func(place, string) error) {
	return func(p place) []string {
			if s := *field(p); s != "" {
				return []string{s}
			}
			return nil
		}, func(p place, v string) error {
			*field(p) = v
			return nil
		}
}

func list(field func(place) *[]string) (func(place) []string, func(place, string) error) {
	return func(p place) []string {
			if len(*field(p)) == 0 {
				return nil
			}
			return []string{strings.Join(*field(p), "+")}
		}, func(p place, v string) error {
			*field(p) = strings.Split(v, "+")
			return nil
		}
}

func row(name, where, example, doc string, get func(place) []string, set func(place, string) error) setting {
	return setting{name: name, where: where, example: example, doc: doc, get: get, set: set}
}

func settings() []setting {
	beside, setBeside := yesOrNo(func(p place) *bool { return &p.in.BesideOtherServer })
	unasked, setUnasked := yesOrNo(func(p place) *bool { return &p.in.NoProbe })
	mode, setMode := one(func(p place) *string { return &p.in.Mode })
	ranged, setRange := one(func(p place) *string { r, _, _, _ := p.basics(); return r })
	router, setRouter := one(func(p place) *string { _, r, _, _ := p.basics(); return (*string)(r) })
	dns, setDNS := list(func(p place) *[]string { _, _, d, _ := p.basics(); return d })
	opts := func(p place) *NetworkOptions { _, _, _, t := p.basics(); return t }
	domain, setDomain := one(func(p place) *string { return &opts(p).Domain })
	search, setSearch := list(func(p place) *[]string { return &opts(p).Search })
	ntp, setNTP := list(func(p place) *[]string { return &opts(p).NTP })
	routes, setRoutes := list(func(p place) *[]string { return &opts(p).Routes })
	lease, setLease := one(func(p place) *string { return &opts(p).LeaseTime })
	next, setNext := one(func(p place) *string { return &opts(p).NextServer })
	boot, setBoot := one(func(p place) *string { return &opts(p).BootFile })
	relays, setRelays := list(func(p place) *[]string { return &p.net.Relays })
	return []setting{
		row("mode", "interface", "dhcp", "dhcp (assign addresses from range), proxy (work alongside another DHCP server), observe (answer nothing, show everything) or off.", mode, setMode),
		row("range", "", "10.0.0.100-10.0.0.199", "Addresses for unknown machines; known ones keep theirs. For mode dhcp.", ranged, setRange),
		row("router", "", "10.0.0.1", "Default gateway (option 3). Give several as a list, the preferred one first.", router, setRouter),
		row("dns", "", "[10.0.0.1]", "Name servers (option 6).", dns, setDNS),
		row("domain", "", "rack.example", "The machines' domain (option 15).", domain, setDomain),
		row("search", "", "[rack.example, example]", "DNS search domains (option 119).", search, setSearch),
		row("ntp", "", "[10.0.0.1]", "Time servers (option 42).", ntp, setNTP),
		row("routes", "", "[10.8.0.0/16 via 10.0.0.254]", "Static routes (options 121 and 249); the default route is added automatically.", routes, setRoutes),
		row("mtu", "", "1500", "The network's MTU (option 26).",
			func(p place) []string {
				if opts(p).MTU == 0 {
					return nil
				}
				return []string{strconv.Itoa(opts(p).MTU)}
			},
			func(p place, v string) (err error) {
				if opts(p).MTU, err = strconv.Atoi(v); err != nil {
					return fmt.Errorf("%q is not a number", v)
				}
				return nil
			}),
		row("options", "", `{150: "ip:10.0.0.1", 224: "text:rack 7"}`, "Any other option by its number; a value starts with text:, ip:, hex:, u8:, u16:, u32: or flag:. As a flag: option.150=ip:10.0.0.1.",
			func(p place) (out []string) {
				for _, code := range slices.Sorted(maps.Keys(opts(p).Options)) {
					out = append(out, fmt.Sprintf("option.%d=%s", code, opts(p).Options[code]))
				}
				return out
			}, nil),
		row("lease_time", "", "1h", "Lease time for operating systems, 1m to 90m, in mode dhcp. A longer lease could outlast the time after which the cluster reassigns an address. Firmware and loaders always get 10 minutes, because they never release their address.", lease, setLease),
		row("next_server", "", "10.0.0.9", "Another TFTP server, for devices that LPMOS does not boot: phones and switches that fetch their configuration, or boards with no loader here (siaddr, option 66). In mode dhcp. LPMOS still boots all other machines; to hand one of them to that server, set next_server in its reservation.", next, setNext),
		row("boot_file", "", "boot.img", "The file they load from next_server (option 67).", boot, setBoot),
		row("beside_other_server", "interface", "false", "In mode dhcp: lease addresses to new machines even if another DHCP server is active on the network. Otherwise they are left to that server while it is active.",
			beside, setBeside),
		row("no_probe", "interface", "false", "In mode dhcp: offer a new machine an address without first checking that it is free (by ARP, or by ping behind relays). Saves the machine up to half a second.",
			unasked, setUnasked),
		row("relays", "network", "[10.9.0.1]", "The relays that forward this network's requests (giaddr). By default any relay with an address in the network, unless this node's interface has one itself.", relays, setRelays),
	}
}

// yesOrNo tells and sets what is true or false.
func yesOrNo(of func(place) *bool) (get func(place) []string, set func(place, string) error) {
	return func(p place) []string {
			if !*of(p) {
				return nil
			}
			return []string{"true"}
		}, func(p place, v string) (err error) {
			if *of(p), err = strconv.ParseBool(v); err != nil {
				return fmt.Errorf("%q is neither true nor false", v)
			}
			return nil
		}
}

// at says whether a setting is one of an interface, or of a network.
func (s setting) at(p place) bool {
	return s.where == "" || s.where == "interface" == (p.net == nil)
}

// String returns the interface in flag syntax, which cannot express an option value that contains a
// comma or a semicolon.
func (i Interface) String() string {
	s := i.Name + flagForm(place{in: &i})
	for n := range i.Networks {
		s += ",network=" + i.Networks[n].Network + flagForm(place{&i, &i.Networks[n]})
	}
	return s
}

func flagForm(p place) (s string) {
	for _, k := range settings() {
		if !k.at(p) {
			continue
		}
		for _, v := range k.get(p) {
			if k.set == nil {
				s += "," + v
				continue
			}
			s += "," + k.name + "=" + v
		}
	}
	return s
}

// setInterfaces parses "eno2,mode=dhcp,range=A-B,router=R,dns=D+E", with semicolons between
// interfaces. Settings after network=N belong to that network.
func setInterfaces(c *Config, v string) error {
	c.Interfaces = nil
	for text := range strings.SplitSeq(v, ";") {
		if strings.TrimSpace(text) == "" {
			continue
		}
		parts := strings.Split(text, ",")
		i := &Interface{Name: strings.TrimSpace(parts[0])}
		p := place{in: i}
		for _, part := range parts[1:] {
			key, val, _ := strings.Cut(strings.TrimSpace(part), "=")
			if key == "network" {
				i.Networks = append(i.Networks, Network{Network: val})
				p.net = &i.Networks[len(i.Networks)-1]
				continue
			}
			if err := p.put(key, val); err != nil {
				return err
			}
		}
		c.Interfaces = append(c.Interfaces, *i)
	}
	return nil
}

func (p place) put(key, val string) error {
	if number, ok := strings.CutPrefix(key, "option."); ok {
		code, err := strconv.Atoi(number)
		if err != nil {
			return fmt.Errorf("%q is not an option number; write option.150=ip:10.0.0.1", number)
		}
		_, _, _, opts := p.basics()
		if opts.Options == nil {
			opts.Options = map[int]string{}
		}
		opts.Options[code] = val
		return nil
	}
	for _, k := range settings() {
		if k.name == key && k.set != nil && k.at(p) {
			return k.set(p, val)
		}
	}
	what := "an interface"
	if p.net != nil {
		what = "a network"
	}
	return fmt.Errorf("%s has no setting %q; write NAME,mode=dhcp,range=FIRST-LAST,router=IP,dns=IP+IP", what, key)
}

// check validates the interface.
func (i Interface) check() error {
	switch i.Mode {
	case "dhcp":
		if i.Range == "" {
			return fmt.Errorf("interface %s: mode dhcp needs a range, for instance 10.0.0.100-10.0.0.199", i.Name)
		}
	case "proxy", "observe", "off":
		if i.Range != "" {
			return fmt.Errorf("interface %s: a range is for mode dhcp only; mode %s assigns no addresses", i.Name, i.Mode)
		}
		if i.BesideOtherServer {
			return fmt.Errorf("interface %s: beside_other_server is for mode dhcp only; mode %s assigns no addresses", i.Name, i.Mode)
		}
		if i.NoProbe {
			return fmt.Errorf("interface %s: no_probe is for mode dhcp only; mode %s assigns no addresses", i.Name, i.Mode)
		}
		opts := []NetworkOptions{i.NetworkOptions}
		for _, n := range i.Networks {
			opts = append(opts, n.NetworkOptions)
		}
		for _, t := range opts {
			if t.LeaseTime != "" {
				return fmt.Errorf("interface %s: lease_time is for mode dhcp only; mode %s assigns no addresses", i.Name, i.Mode)
			}
			if t.NextServer != "" {
				return fmt.Errorf("interface %s: next_server is for mode dhcp only; in mode %s the network's own DHCP server names it", i.Name, i.Mode)
			}
		}
	case "":
		return fmt.Errorf("interface %s needs a mode: dhcp (assign addresses), proxy (alongside another DHCP server), observe (answer nothing) or off", i.Name)
	default:
		return fmt.Errorf("interface %s: unknown mode %q; use dhcp, proxy, observe or off", i.Name, i.Mode)
	}
	_, err := i.Netboot()
	return err
}

// Netboot converts the interface for package netboot.
func (i Interface) Netboot() (netboot.Interface, error) {
	n := netboot.Interface{Name: i.Name, Mode: netboot.Mode(i.Mode), BesideOtherServer: i.BesideOtherServer, NoProbe: i.NoProbe}
	var err error
	fault := func(err error) error { return fmt.Errorf("interface %s: %w", i.Name, err) }
	if n.Range, n.Router, n.DNS, n.Options, err = (place{in: &i}).netboot(); err != nil {
		return n, fault(err)
	}
	for k := range i.Networks {
		net := &i.Networks[k]
		var out netboot.Network
		if out.Prefix, err = netip.ParsePrefix(net.Network); err != nil || !out.Prefix.Addr().Is4() || out.Prefix != out.Prefix.Masked() {
			return n, fault(fmt.Errorf("%q is not an IPv4 network; write it as 10.9.0.0/24", net.Network))
		}
		if out.Range, out.Router, out.DNS, out.Options, err = (place{&i, net}).netboot(); err != nil {
			return n, fault(fmt.Errorf("network %s: %w", net.Network, err))
		}
		if out.Relays, err = addresses(net.Relays); err != nil {
			return n, fault(fmt.Errorf("network %s: %w", net.Network, err))
		}
		if (net.Range == "") == (i.Mode == "dhcp") {
			return n, fault(fmt.Errorf("network %s: a range is required in mode dhcp and not allowed in other modes", net.Network))
		}
		n.Networks = append(n.Networks, out)
	}
	return n, nil
}

func (p place) netboot() (r netboot.Range, router netip.Addr, dns []netip.Addr, o netboot.Options, err error) {
	ranged, routed, names, opts := p.basics()
	if *ranged != "" {
		if r, err = netboot.ParseRange(*ranged); err != nil {
			return
		}
	}
	routers, err := addresses(routed.All())
	if err != nil {
		return
	}
	if dns, err = addresses(*names); err != nil {
		return
	}
	if o, err = opts.netboot(); err == nil && len(routers) > 0 {
		router, o.Routers = routers[0], routers[1:]
	}
	return
}

func address(s string) (netip.Addr, error) {
	a, err := netip.ParseAddr(s)
	if err != nil || !a.Is4() {
		return netip.Addr{}, fmt.Errorf("%q is not an IPv4 address", s)
	}
	return a, nil
}

func addresses(all []string) (out []netip.Addr, err error) {
	for _, s := range all {
		a, err := address(s)
		if err != nil {
			return nil, err
		}
		out = append(out, a)
	}
	return out, nil
}

// interfaceReference is the part of the reference file about interfaces and their networks.
func interfaceReference() string {
	var b strings.Builder
	b.WriteString("interfaces: []\n# interfaces:\n#   - name: eno2\n")
	i := &Interface{}
	line := func(indent string, k setting) {
		b.WriteString(indentComment(indent+"# ", k.doc))
		fmt.Fprintf(&b, "#%s%s: %s\n", indent, k.name, k.example)
	}
	for _, k := range settings() {
		if k.at(place{in: i}) {
			line("     ", k)
		}
	}
	b.WriteString(indentComment("     # ", "More networks on this interface: it either has an address in them, or relays forward their requests. Each has its own range, router, dns and so on.") +
		"#     networks:\n#       - network: 10.9.0.0/24\n#         range: 10.9.0.100-10.9.0.199\n#         router: 10.9.0.1\n")
	for _, k := range settings() {
		if k.where == "network" {
			line("         ", k)
		}
	}
	b.WriteString("#   - name: eno3\n#     mode: proxy\n")
	return b.String()
}

// indentComment wraps a sentence as a comment within a comment.
func indentComment(indent, doc string) string {
	var b strings.Builder
	line := "#" + strings.TrimSuffix(indent, " ")
	start := line
	for _, w := range strings.Fields(doc) {
		if len(line)+1+len(w) > 100 && line != start {
			b.WriteString(line + "\n")
			line = start
		}
		line += " " + w
	}
	return b.String() + line + "\n"
}
