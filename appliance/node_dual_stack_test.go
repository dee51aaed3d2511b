package appliance

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/lease"
)

// dualStackNetworks has one interface with an attached and a relayed IPv6 network, beside one with only IPv4.
func dualStackNetworks(mode netboot.Mode, hasRange bool) *liveNetworks {
	served := func(in netboot.Interface, address string) netboot.ServedNetwork {
		own := netip.MustParsePrefix(address)
		return netboot.ServedNetwork{Interface: in, Addr: own.Addr(), Prefix: own.Masked(), SeenClient: true}
	}
	other := netboot.Interface{Name: "eno1", Mode: netboot.ModeProxy}
	in := netboot.Interface{Name: "eno2", Mode: mode,
		IPv6: []netip.Prefix{netip.MustParsePrefix("2001:db8:1::/64"), netip.MustParsePrefix("2001:db8:9::/64")}}
	if hasRange {
		in.Range = lease.Range{First: netip.MustParseAddr("10.2.0.100"), Last: netip.MustParseAddr("10.2.0.199")}
	}
	table := &networkTable{interfaces: []netboot.Interface{other, in}, answered: []netboot.ServedNetwork{served(other, "10.1.0.1/24")}}
	if mode != netboot.ModeOff {
		table.answered = append(table.answered, served(in, "10.2.0.1/24"))
	}
	networks := &liveNetworks{}
	networks.current.Store(table)
	return networks
}

func TestWhichAgentsAreOnADualStackNetwork(t *testing.T) {
	t.Parallel()
	const attached, relayed = "2001:db8:1::5", "2001:db8:9::5"
	for name, c := range map[string]struct {
		mode           netboot.Mode
		hasRange       bool
		addr, lastIPv4 string
		want           bool
	}{
		"no IPv4":                       {mode: netboot.ModeOff, addr: attached},
		"moved from an IPv4 network":    {mode: netboot.ModeOff, addr: attached, lastIPv4: "10.1.0.5"},
		"proxy":                         {mode: netboot.ModeProxy, addr: attached, want: true},
		"DHCP":                          {mode: netboot.ModeDHCP, hasRange: true, addr: attached, want: true},
		"DHCP without a range":          {mode: netboot.ModeDHCP, addr: attached},
		"a reservation without a range": {mode: netboot.ModeDHCP, addr: attached, lastIPv4: "10.2.0.5", want: true},
		"relayed":                       {mode: netboot.ModeProxy, addr: relayed},
		"relayed, with a lease":         {mode: netboot.ModeProxy, addr: relayed, lastIPv4: "10.2.0.5", want: true},
		"booted over IPv4":              {mode: netboot.ModeProxy, addr: "10.2.0.5", lastIPv4: "10.2.0.5"},
	} {
		lastIPv4, _ := netip.ParseAddr(c.lastIPv4)
		table := dualStackNetworks(c.mode, c.hasRange).current.Load()
		if got := table.isDualStack(netip.MustParseAddr(c.addr), lastIPv4); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestAnIPv4InstallerGetsTheNodesIPv4Address(t *testing.T) {
	t.Parallel()
	const node, asked = "[2001:db8:1::1]:8080", "inst.ks=http://[2001:db8:1::1]:8080/ks"
	for _, c := range []struct {
		mode       netboot.Mode
		args, want string
	}{
		{netboot.ModeProxy, "ip=dhcp", "inst.ks=http://10.2.0.1:8080/ks"},
		{netboot.ModeProxy, "ip=auto6", asked},
		{netboot.ModeOff, "ip=dhcp", asked},
	} {
		adapter := profileAdapter{ipv4URL: dualStackNetworks(c.mode, false).ipv4URL}
		if got := adapter.reachableArgs(asked, &fleet.Profile{Args: c.args}, netip.MustParseAddrPort(node)); got != c.want {
			t.Errorf("mode %s, %s: got %s, want %s", c.mode, c.args, got, c.want)
		}
	}
}

func TestTheRescueSystemIsToldItsIPv6Address(t *testing.T) {
	t.Parallel()
	const mac = "52:54:00:12:34:56"
	for addr, want := range map[string]string{
		"2001:db8::5054:ff:fe12:3456": " lpmos.mac=" + mac + " lpmos.address6=2001:db8::5054:ff:fe12:3456/64",
		"10.0.0.5":                    "",
	} {
		from := netboot.Machine{MAC: mac, Addr: netip.MustParseAddr(addr)}
		p, err := fillIn(fleet.NewState(), &fleet.Profile{Kind: fleet.ProfileRescue}, &fleet.Machine{}, from,
			netip.MustParseAddrPort("[2001:db8::1]:80"), &fleet.NextBoot{Token: "t"})
		if want = "lpmos.up=http://[2001:db8::1]:80/up/t" + want; err != nil || !strings.HasSuffix(p.Args, want) {
			t.Errorf("got %q (%v), want it to end with %q", p.Args, err, want)
		}
	}
}
