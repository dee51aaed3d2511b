package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/lease"
)

// Interface is one interface to serve; nothing is touched that is not named here.
type Interface struct {
	Name           string   `yaml:"name"`
	Mode           string   `yaml:"mode"`
	Range          string   `yaml:"range,omitempty"`
	Router         Several  `yaml:"router,omitempty"`
	DNS            []string `yaml:"dns,omitempty"`
	UplinkLimit    int      `yaml:"uplink_limit,omitempty"` // megabytes per second; 0 for no limit
	NetworkOptions `yaml:",inline"`

	PermanentLeaseTime string    `yaml:"permanent_lease_time,omitempty"`
	OnlyListed         bool      `yaml:"only_listed,omitempty"`
	BesideOtherServer  bool      `yaml:"beside_other_server,omitempty"`
	NoProbe            bool      `yaml:"no_probe,omitempty"`
	Networks           []Network `yaml:"networks,omitempty"`
}

// Network is an additional network behind an interface.
type Network struct {
	Network        string   `yaml:"network"`
	Relays         []string `yaml:"relays,omitempty"`
	Range          string   `yaml:"range,omitempty"`
	Router         Several  `yaml:"router,omitempty"`
	DNS            []string `yaml:"dns,omitempty"`
	UplinkLimit    int      `yaml:"uplink_limit,omitempty"` // megabytes per second; 0 for no limit
	NetworkOptions `yaml:",inline"`

	// If these are nil, the interface's values apply.
	PermanentLeaseTime *string `yaml:"permanent_lease_time,omitempty"`
	OnlyListed         *bool   `yaml:"only_listed,omitempty"`
}

// check validates the interface.
func (i Interface) check() error {
	switch i.Mode {
	case "dhcp":
	case "proxy", "direct", "observe", "off":
		if i.Range != "" {
			return fmt.Errorf("interface %s: a range is for mode dhcp only; mode %s assigns no addresses", i.Name, i.Mode)
		}
		if i.BesideOtherServer {
			return fmt.Errorf("interface %s: beside_other_server is for mode dhcp only; mode %s assigns no addresses", i.Name, i.Mode)
		}
		if i.NoProbe {
			return fmt.Errorf("interface %s: no_probe is for mode dhcp only; mode %s assigns no addresses", i.Name, i.Mode)
		}
		if i.PermanentLeaseTime != "" {
			return fmt.Errorf("interface %s: permanent_lease_time is for mode dhcp only; mode %s assigns no addresses", i.Name, i.Mode)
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
		return fmt.Errorf("interface %s needs a mode: dhcp (assign addresses), proxy (alongside another DHCP server), direct (no netboot), observe (answer nothing) or off", i.Name)
	default:
		return fmt.Errorf("interface %s: unknown mode %q; use dhcp, proxy, direct, observe or off", i.Name, i.Mode)
	}
	_, err := i.Netboot()
	return err
}

// Netboot converts the interface for package netboot.
func (i Interface) Netboot() (netboot.Interface, error) {
	n := netboot.Interface{Name: i.Name, Mode: netboot.Mode(i.Mode), BesideOtherServer: i.BesideOtherServer, NoProbe: i.NoProbe, OnlyListed: i.OnlyListed}
	var err error
	fault := func(err error) error { return fmt.Errorf("interface %s: %w", i.Name, err) }
	n.PermanentLease, err = parsePermanentLease(i.PermanentLeaseTime)
	if err != nil {
		return n, fault(err)
	}
	if n.Range, n.Router, n.DNS, n.Options, err = i.primary().netboot(); err != nil {
		return n, fault(err)
	}
	for _, net := range i.Networks {
		out, err := net.convert(i.Mode)
		if err != nil {
			return n, fault(err)
		}
		n.Networks = append(n.Networks, out)
	}
	return n, nil
}

// primary returns the settings of the network of the interface's first address.
func (i Interface) primary() Network {
	return Network{Range: i.Range, Router: i.Router, DNS: i.DNS, UplinkLimit: i.UplinkLimit, NetworkOptions: i.NetworkOptions}
}

func parseNetwork(text string) (netip.Prefix, error) {
	p, err := netip.ParsePrefix(text)
	if err != nil || !p.Addr().Is4() || p != p.Masked() {
		return netip.Prefix{}, fmt.Errorf("%q is not an IPv4 network; write it as 10.9.0.0/24", text)
	}
	return p, nil
}

// convert validates a network of an interface in this mode, and converts it for package netboot.
func (n Network) convert(mode string) (netboot.Network, error) {
	prefix, err := parseNetwork(n.Network)
	if err != nil {
		return netboot.Network{}, err
	}
	out, err := n.convertSettings(prefix)
	switch {
	case err != nil:
		return out, fmt.Errorf("network %s: %w", prefix, err)
	case mode == "dhcp":
	case n.Range != "":
		return out, fmt.Errorf("network %s: a range is for mode dhcp only; mode %s assigns no addresses", prefix, mode)
	case out.PermanentLease != nil && *out.PermanentLease != 0:
		return out, fmt.Errorf("network %s: permanent_lease_time is for mode dhcp only; mode %s assigns no addresses", prefix, mode)
	}
	return out, nil
}

func (n Network) convertSettings(prefix netip.Prefix) (out netboot.Network, err error) {
	out = netboot.Network{Prefix: prefix, OnlyListed: n.OnlyListed}
	out.Range, out.Router, out.DNS, out.Options, err = n.netboot()
	if err != nil {
		return out, err
	}
	if n.PermanentLeaseTime != nil {
		duration, err := parsePermanentLease(*n.PermanentLeaseTime)
		if err != nil {
			return out, err
		}
		out.PermanentLease = &duration
	}
	out.Relays, err = addresses(n.Relays)
	return out, err
}

func (n Network) netboot() (r lease.Range, router netip.Addr, dns []netip.Addr, o netboot.Options, err error) {
	if !validLimit(n.UplinkLimit) {
		err = fmt.Errorf("uplink_limit: "+badLimit, n.UplinkLimit)
		return
	}
	if n.Range != "" {
		if r, err = lease.ParseRange(n.Range); err != nil {
			return
		}
	}
	routers, err := addresses(n.Router.All())
	if err != nil {
		return
	}
	if dns, err = addresses(n.DNS); err != nil {
		return
	}
	if o, err = n.NetworkOptions.netboot(); err == nil && len(routers) > 0 {
		router, o.Routers = routers[0], routers[1:]
	}
	return
}

// parsePermanentLease reads a duration that may be in days. An empty one is 0.
func parsePermanentLease(text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	d, err := time.ParseDuration(text)
	if number, inDays := strings.CutSuffix(text, "d"); inDays {
		var days uint64
		days, err = strconv.ParseUint(number, 10, 8)
		d = time.Duration(days) * 24 * time.Hour
	}
	if err != nil || d < 2*time.Hour || d > netboot.PermanentLeaseMost {
		return 0, fmt.Errorf("permanent_lease_time %.40q: must be 2h to 30d; write it as 36h or 7d", text)
	}
	return d, nil
}

func address(s string) (netip.Addr, error) {
	a, err := netip.ParseAddr(s)
	if err != nil || !a.Is4() {
		return netip.Addr{}, fmt.Errorf("%q is not an IPv4 address", s)
	}
	return a, nil
}

func addresses(all []string) (out []netip.Addr, err error) {
	for _, s := range allValues(all) {
		a, err := address(s)
		if err != nil {
			return nil, fmt.Errorf("%w; separate several with a comma or a plus", err)
		}
		out = append(out, a)
	}
	return out, nil
}

// settings documents the keys of interfaces and networks, in the order of the reference file and of
// flags. The YAML tags of Interface and Network decide which of the two has a key, and its type.
var settings = []struct{ name, example, doc string }{
	{"mode", "dhcp", "dhcp (assign addresses from range), proxy (work alongside another DHCP server), direct (no netboot: only media and --ssh), observe (answer nothing, show everything) or off."},
	{"range", "10.0.0.100-10.0.0.199", "Addresses for unknown machines; known ones keep theirs. For mode dhcp. Without a range, only reservations and the addresses in machine records are served, and other clients get no response."},
	{"router", "10.0.0.1", "Default gateway (option 3). Give several as a list, the preferred one first."},
	{"dns", "[10.0.0.1]", "Name servers (option 6). In this and the other lists, a comma or a plus separates the values: 10.0.0.1+10.0.0.2."},
	{"domain", "rack.example", "The machines' domain (option 15)."},
	{"search", "[rack.example, example]", "DNS search domains (option 119)."},
	{"ntp", "[10.0.0.1]", "Time servers (option 42)."},
	{"routes", "[10.8.0.0/16 via 10.0.0.254]", "Static routes (options 121 and 249); the default route is added automatically."},
	{"mtu", "1500", "The network's MTU (option 26)."},
	{"options", `{150: "ip:10.0.0.1", 224: "text:rack 7"}`, "Any other option by its number; a value starts with text:, ip:, hex:, u8:, u16:, u32: or flag:. Separate several addresses after ip: with a comma or a plus. As a flag: option.150=ip:10.0.0.1+10.0.0.2."},
	{"lease_time", "1h", "Lease time for operating systems, 1m to 90m, in mode dhcp. For longer ones, see permanent_lease_time. Firmware and loaders always get 10 minutes, because they never release their address."},
	{"permanent_lease_time", "7d", "Lease time for the systems of known machines, which have permanent addresses: 2h to 30d, in mode dhcp, on all networks of the interface that do not set their own. They keep their addresses for that long without any node. By default they get lease_time."},
	{"only_listed", "false", "Netboot only machines that have a record or a task. All others go on to their own disks, or to next_server. It applies to all networks of the interface that do not set their own. Set it on every node that serves the network."},
	{"next_server", "10.0.0.9", "Another TFTP server, for devices that LPMOS does not boot: phones and switches that fetch their configuration, or boards with no loader here (siaddr, option 66). In mode dhcp. LPMOS still boots all other machines; to hand one of them to that server, set next_server in its reservation."},
	{"boot_file", "boot.img", "The file they load from next_server (option 67)."},
	{"uplink_limit", "0", "Limit for sending images from this node to the machines of this network, in megabytes per second; 0 for no limit. With a limit, they share images only with each other."},
	{"beside_other_server", "false", "In mode dhcp: lease addresses to new machines even if another DHCP server is active on the network. Otherwise they are left to that server while it is active."},
	{"no_probe", "false", "In mode dhcp: offer a new machine an address without first checking that it is free (by ARP, or by ping behind relays). Saves the machine up to half a second. Installed systems are then not watched either."},
	{"relays", "[10.9.0.2, 10.9.0.3]", "The relays that forward this network's requests (giaddr). Routers that share a gateway address relay from their own addresses. By default any relay with an address in the network, unless this node's interface has one itself."},
}

// interfaceReference is the part of the reference file about interfaces and their networks.
func interfaceReference() string {
	var own, networkOnly strings.Builder
	for _, s := range settings {
		b, indent := &own, "#     "
		if !field(&Interface{}, s.name).IsValid() {
			b, indent = &networkOnly, "#         "
		}
		fmt.Fprintf(b, "%s%s%s: %s\n", comment(indent+"#", s.doc), indent, s.name, s.example)
	}
	return "interfaces: []\n# interfaces:\n#   - name: eno2\n" + own.String() +
		comment("#     #", "More networks on this interface: it either has an address in them, or relays forward their requests. Each has its own range, router, dns and so on.") +
		"#     networks:\n#       - network: 10.9.0.0/24\n#         range: 10.9.0.100-10.9.0.199\n#         router: 10.9.0.1\n" + networkOnly.String() +
		"#   - name: eno3\n#     mode: proxy\n"
}

// Answers reports whether the node answers machines on this interface, and does not only observe them.
func (i Interface) Answers() bool { return i.Mode == "dhcp" || i.Mode == "proxy" || i.Mode == "direct" }

// ServesNetwork reports whether machines can boot from a node with this configuration.
func (c Config) ServesNetwork() bool { return slices.ContainsFunc(c.Interfaces, Interface.Answers) }
