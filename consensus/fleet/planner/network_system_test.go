//go:build system

package planner

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

var (
	bondModes    = []string{"active-backup", "802.3ad", "balance-rr", "balance-xor", "balance-tlb", "balance-alb", "broadcast"}
	hashingModes = []string{"802.3ad", "balance-xor", "balance-tlb", "balance-alb"}
	hashPolicies = []string{"layer2", "layer2+3", "layer3+4", "encap2+3", "encap3+4"}
)

func sixCards() *planning.Machine {
	m := &planning.Machine{Name: "web1", AgentMAC: mac1, AddressCard: mac1, Inventory: &wire.Inventory{},
		Address: "10.0.0.5/24", Gateway: "10.0.0.1", DNS: []string{"10.0.0.53"}, Labels: map[string]string{}}
	for place := 1; place <= 6; place++ {
		m.Inventory.NICs = append(m.Inventory.NICs, wire.NIC{MAC: fmt.Sprintf("52:54:00:00:00:%02d", place), Bus: fmt.Sprintf("0000:%02d:00.0", place), Link: true})
	}
	return m
}

// randomForm returns a form that the machine of sixCards satisfies, and gives it the addresses.
func randomForm(r *rand.Rand, m *planning.Machine) *settings.NetworkForm {
	pick := func(values ...string) string { return values[r.IntN(len(values))] }
	sometimes := func() bool { return r.IntN(3) == 0 }
	var networks []settings.FormNetwork
	cards := r.Perm(6)
	for range 1 + r.IntN(3) {
		n := settings.FormNetwork{Cards: []string{strconv.Itoa(cards[0] + 1)}}
		if !sometimes() {
			n.Cards, n.Bond = append(n.Cards, strconv.Itoa(cards[1]+1)), pick("802.3ad", pick(bondModes...))
		}
		cards = cards[2:]
		if n.Bond == "802.3ad" {
			n.LACPRate = pick("", "slow", "fast")
		}
		if slices.Contains(hashingModes, n.Bond) {
			n.Hash = pick("", pick(hashPolicies...))
		}
		if sometimes() {
			n.MTU = 9000
		}
		if !sometimes() {
			n.VLAN = 4094 - r.IntN(100)
		}
		networks = append(networks, n)
		for i := range r.IntN(3) {
			networks = append(networks, settings.FormNetwork{VLAN: 1 + i, NetworkOptions: settings.NetworkOptions{MTU: r.IntN(2) * 1400}})
		}
	}
	for place := range networks {
		n := &networks[place]
		address, router := fmt.Sprintf("10.%d.0.5/%s", place, pick("24", "24", "32")), fmt.Sprintf("10.%d.0.1", place)
		switch {
		case sometimes():
			n.DHCP = true
		case place == 0:
			m.Address, m.Gateway = address, router
		case sometimes():
			continue
		default:
			n.Label = fmt.Sprint("net", place)
			m.Labels[n.Label] = address
		}
		if n.Label != "" && sometimes() {
			n.Gateway, n.OnLink, n.Metric = fmt.Sprintf("10.%d.%d.1", place, r.IntN(2)), true, 100+place
		}
		for i := range r.IntN(3) {
			n.Routes = append(n.Routes, settings.FormRoute{To: fmt.Sprintf("172.%d.%d.0/24", 16+place, i), Via: router, Metric: r.IntN(2) * 77})
		}
	}
	first := networks[0]
	return &settings.NetworkForm{Cards: first.Cards, Bond: first.Bond, VLAN: first.VLAN, Static: !first.DHCP, NetworkOptions: first.NetworkOptions, More: networks[1:]}
}

// rendered is what a renderer wrote for one form, by the names of the files.
type rendered struct {
	*testing.T
	files map[string]string
	links []wire.Link
	// keepsMetrics says that this cloud-init passes on the metrics of static routes.
	keepsMetrics bool
	version      string // of cloud-init; releases compare as text
}

// isBareParent reports whether a link has no address and only carries VLANs.
func (r rendered) isBareParent(l wire.Link) bool {
	isChild := func(other wire.Link) bool { return isVLAN(other) && other.VLAN.Parent == l.Name }
	return !hasIPv4(l) && slices.ContainsFunc(r.links, isChild)
}

// metricOf is the route's metric as a renderer writes it, or "" if it writes none.
func (r rendered) metricOf(route wire.LinkRoute, prefix string) string {
	if !r.keepsMetrics || route.Metric == 0 {
		return ""
	}
	return fmt.Sprint(prefix, route.Metric)
}

func readRendered(t *testing.T, dir string) rendered {
	out := rendered{T: t, files: map[string]string{}}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		text, err := os.ReadFile(path)
		out.files[entry.Name()] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// has wants the text in the file if the link has that setting.
func (r rendered) has(set bool, file string, text ...any) {
	r.Helper()
	if want := fmt.Sprint(text...); set && !strings.Contains(r.files[file], want) {
		r.Errorf("%s lacks %q:\n%s", file, want, r.files[file])
	}
}

// drops holds the table in docs/formats.md to what the renderer does.
func (r rendered) drops(file, text string) {
	r.Helper()
	if strings.Contains(strings.ToLower(r.files[file]), text) {
		r.Errorf("%s has %q, which the manual says is dropped:\n%s", file, text, r.files[file])
	}
}

// cloudInit is a version of cloud-init. Without a pythonPath, it is the installed one.
type cloudInit struct{ version, pythonPath string }

// withEachCloudInit runs a test with the cloud-init of Debian 12, that of Debian 13, and any that the user supplies.
func withEachCloudInit(t *testing.T, test func(*testing.T, cloudInit)) {
	testkit.Need(t, "cloud-init", "/lib/netplan/generate")
	all := []cloudInit{{version: "22.4"}, {"25.1", testkit.Made(t, "build/cloud-init-13")}}
	if dir := testkit.SuppliedCloudInit(t); dir != "" {
		cmd := exec.Command("/usr/bin/python3", "-Bc", "from cloudinit import version; print(version.__VERSION__, end='')")
		cmd.Dir = dir
		version, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("cannot run the cloud-init in %s: %v\n%s", dir, err, version)
		}
		all = append(all, cloudInit{string(version), dir})
	}
	for _, c := range all {
		t.Run(c.version, func(t *testing.T) { test(t, c) })
	}
}

// convert runs each renderer, and then the agent's repair, on the network-config in each folder.
func (c cloudInit) convert(t *testing.T, dirs ...string) {
	t.Helper()
	cmd := exec.Command("/usr/bin/python3", append([]string{"-B", "testdata/net_convert.py"}, dirs...)...)
	cmd.Env = append(os.Environ(), "PYTHONPATH="+c.pythonPath)
	out, err := cmd.CombinedOutput()
	if err != nil || strings.Contains(string(out), "WARNING") || !strings.Contains(string(out), "cloud-init "+c.version) {
		t.Fatalf("cloud-init %s: %v\n%s", c.version, err, out[max(0, len(out)-3000):])
	}
}

// cloud-init converts random forms for each kind of system, and netplan takes what is meant for it.
//
//tier:no-qemu
func TestRenderersTakeRandomForms(t *testing.T) { withEachCloudInit(t, takesRandomForms) }

func takesRandomForms(t *testing.T, c cloudInit) {
	const forms = 40
	var dirs []string
	var planned [][]wire.Link
	for seed := range uint64(forms) {
		m := sixCards()
		form := randomForm(rand.New(rand.NewPCG(seed, 1)), m)
		if err := form.Check(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		p, err := planNetwork(form, m, &planning.Image{})
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		dir := t.TempDir()
		if err := os.WriteFile(dir+"/network-config", []byte(networkYAML(p.links, forNetplan)), 0o600); err != nil {
			t.Fatal(err)
		}
		dirs, planned = append(dirs, dir), append(planned, p.links)
	}
	c.convert(t, dirs...)
	for seed, dir := range dirs {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			// This is the program behind netplan generate, which would also tell the host's udev to reload.
			out, err := exec.Command("/lib/netplan/generate", "--root-dir", dir+"/netplan").CombinedOutput()
			if err != nil || len(out) > 0 {
				t.Fatalf("netplan: %v\n%s\n%s", err, out, networkYAML(planned[seed], forNetplan))
			}
			for renderer, check := range map[string]func(rendered, wire.Link){
				"netplan": checkNetplan, "eni": checkENI, "sysconfig": checkSysconfig, "network-manager": checkKeyfile, "networkd": checkNetworkd,
			} {
				files := readRendered(t, dir+"/"+renderer)
				files.links, files.version = planned[seed], c.version
				files.keepsMetrics = c.version >= "24.4" || (c.version >= "23" && renderer != "network-manager")
				for _, l := range planned[seed] {
					check(files, l)
				}
			}
		})
	}
}

func checkNetplan(r rendered, l wire.Link) {
	network, netdev := "10-netplan-"+l.Name+".network", "10-netplan-"+l.Name+".netdev"
	r.has(isCard(l), network, "MACAddress=", l.MAC)
	r.has(l.MTU != 0, network, "MTUBytes=", l.MTU)
	r.has(l.DHCP, network, "DHCP=ipv4")
	r.has(l.DHCPMetric != 0, network, "RouteMetric=", l.DHCPMetric)
	r.has(len(l.Addresses) > 0, network, "Address=", strings.Join(l.Addresses, ""))
	r.has(len(l.DNS) > 0, network, "DNS=", strings.Join(l.DNS, ""))
	for _, route := range l.Routes {
		want := "Destination=" + route.To + "\nGateway=" + route.Via + "\n"
		if route.OnLink {
			want += "GatewayOnLink=true\n"
		}
		if route.Metric != 0 {
			want += fmt.Sprint("Metric=", route.Metric)
		}
		r.has(true, network, want)
	}
	if isVLAN(l) {
		r.has(true, netdev, "Id=", l.VLAN.ID)
		r.has(true, "10-netplan-"+l.VLAN.Parent+".network", "VLAN=", l.Name)
	}
	if isBond(l) {
		r.has(true, netdev, "Mode=", l.Bond.Mode)
		r.has(l.Bond.LACPRate != "", netdev, "LACPTransmitRate=", l.Bond.LACPRate)
		r.has(l.Bond.Hash != "", netdev, "TransmitHashPolicy=", l.Bond.Hash)
		for _, card := range l.Bond.Cards {
			r.has(true, "10-netplan-"+card+".network", "Bond=", l.Name)
		}
	}
}

func checkENI(r rendered, l wire.Link) {
	_, stanza, _ := strings.Cut(r.files["50-cloud-init"]+r.files["interfaces"], "iface "+l.Name+" inet")
	r.files[l.Name], _, _ = strings.Cut(stanza, "\n\n")
	r.has(l.MTU != 0, l.Name, "mtu ", l.MTU)
	r.has(l.DHCP, l.Name, " dhcp")
	r.has(l.DHCPMetric != 0, l.Name, "metric ", l.DHCPMetric)
	r.has(len(l.Addresses) > 0, l.Name, "address ", strings.Join(l.Addresses, ""))
	r.files[l.Name] = strings.ReplaceAll(r.files[l.Name], " via ", " gw ") // newer versions use ip instead of route
	for _, route := range l.Routes {
		r.has(true, l.Name, strings.Replace(route.To, settings.DefaultRoute, "default", 1), " gw ", route.Via, r.metricOf(route, " metric "), " || true")
	}
	r.drops(l.Name, "onlink")
	if isVLAN(l) {
		r.has(true, l.Name, "vlan-raw-device ", l.VLAN.Parent)
	}
	if isBond(l) {
		r.has(true, l.Name, "bond-mode ", l.Bond.Mode)
		r.has(l.Bond.LACPRate != "", l.Name, "bond-lacp-rate ", l.Bond.LACPRate)
		r.has(l.Bond.Hash != "", l.Name, "bond-xmit-hash-policy ", l.Bond.Hash)
	}
}

func checkSysconfig(r rendered, l wire.Link) {
	file, routes := "ifcfg-"+l.Name, "route-"+l.Name
	r.has(l.MTU != 0, file, "MTU=", l.MTU)
	r.has(l.DHCP, file, "BOOTPROTO=dhcp")
	r.has(l.DHCPMetric != 0, file, "\nIPV4_ROUTE_METRIC=", l.DHCPMetric)
	r.has(!l.DHCP, file, "BOOTPROTO=none")
	r.has(r.isBareParent(l), file, "IPV6_DISABLED=yes")
	r.has(isBondMember(l, r.links), file, "SLAVE=yes")
	for _, address := range l.Addresses {
		r.has(true, file, "IPADDR=", netip.MustParsePrefix(address).Addr())
	}
	for _, route := range l.Routes {
		r.has(route.To == settings.DefaultRoute, file, "GATEWAY=", route.Via)
		r.has(route.To != settings.DefaultRoute, routes, "=", netip.MustParsePrefix(route.To).Addr(), "\n")
		r.has(route.OnLink, routes, "ADDRESS0=", route.Via, "\nGATEWAY0=0.0.0.0")
		break // the first gateway has number 0
	}
	for _, route := range l.Routes {
		r.has(isDefault4(route) && route.Metric != 0, file, "\nIPV4_ROUTE_METRIC=", route.Metric)
		r.has(!isDefault4(route), routes, r.metricOf(route, "="))
	}
	if isVLAN(l) {
		r.has(true, file, "PHYSDEV=", l.VLAN.Parent)
	}
	if isBond(l) {
		r.has(true, file, "mode=", l.Bond.Mode)
		r.has(true, file, "\nMACADDR=", l.MAC)
		r.has(l.Bond.LACPRate != "", file, "lacp_rate=", l.Bond.LACPRate)
		r.has(l.Bond.Hash != "", file, "xmit_hash_policy=", l.Bond.Hash)
	}
}

func checkKeyfile(r rendered, l wire.Link) {
	file := "cloud-init-" + l.Name + ".nmconnection"
	r.has(l.MTU != 0, file, "mtu=", l.MTU)
	r.has(l.DHCPMetric != 0, file, "route-metric=", l.DHCPMetric)
	r.has(isBondMember(l, r.links), file, "slave-type=bond")
	r.has(!hasIPv4(l) && !isBondMember(l, r.links), file, "[ipv4]\nmethod=disabled")
	r.has(r.isBareParent(l), file, "[ipv6]\nmethod=disabled")
	r.has(l.DHCP, file, "method=auto")
	r.has(len(l.Addresses) > 0, file, "address1=", strings.Join(l.Addresses, ""))
	for _, route := range l.Routes {
		r.has(isDefault4(route), file, "=", route.To, ",", route.Via, "\n")
		r.has(isDefault4(route) && route.Metric != 0, file, "route-metric=", route.Metric)
		r.has(!isDefault4(route), file, "=", route.To, ",", route.Via, r.metricOf(route, ","), "\n")
		r.has(route.OnLink, file, "=", route.Via, "/32,0.0.0.0")
	}
	if isVLAN(l) {
		r.has(true, file, "id=", l.VLAN.ID)
	}
	if isBond(l) {
		r.has(true, file, "mode=", l.Bond.Mode)
		r.has(true, file, "cloned-mac-address=", l.MAC)
		r.has(l.Bond.LACPRate != "", file, "lacp_rate=", l.Bond.LACPRate)
		r.has(l.Bond.Hash != "", file, "xmit_hash_policy=", l.Bond.Hash)
	}
}

func checkNetworkd(r rendered, l wire.Link) {
	file := "10-cloud-init-" + l.Name + ".network"
	r.files[file] = strings.ReplaceAll(r.files[file], "\n\n", "\n") // 22.4 has a blank line after each key
	r.has(l.MTU != 0, file, "MTUBytes=", l.MTU)
	r.has(l.DHCP, file, "DHCP=ipv4")
	r.has(len(l.Addresses) > 0, file, "Address=", strings.Join(l.Addresses, ""))
	for _, route := range l.Routes {
		r.has(true, file, "Destination=", route.To, "\nGateway=", route.Via, r.metricOf(route, "\nMetric="))
		r.has(route.OnLink, file, "Destination=", route.Via, "/32\nGateway=0.0.0.0")
	}
	if !r.keepsMetrics {
		r.drops(file, "\nmetric")
	}
	if r.version < "25.3" {
		r.drops(file, "bond=")
		r.drops(file, "vlan=")
	}
}

//tier:no-qemu
func TestRenderersTakeIPv6(t *testing.T) { withEachCloudInit(t, takesIPv6) }

func takesIPv6(t *testing.T, c cloudInit) {
	for _, ipv4 := range []string{"dhcp", "static", "none"} {
		m := sixCards()
		m.Address6, m.DNS = "2001:db8::5", []string{"2001:db8::53"}
		form := &settings.NetworkForm{Static: ipv4 == "static"}
		form.IPv6 = &settings.FormIPv6{Gateway: "fe80::1", Only: ipv4 == "none"}
		form.Routes = []settings.FormRoute{{To: "fd00:9::/48", Via: "fd00:1::1", OnLink: true}}
		dir := c.render(t, networkYAML(LinksOn(form, m), forNetplan))
		readRendered(t, dir+"/network-manager").has(ipv4 == "none", "cloud-init-nic1.nmconnection", "[ipv4]\nmethod=disabled")
		for _, renderer := range []string{"netplan/run", "eni", "sysconfig", "network-manager", "networkd"} {
			written := fmt.Sprint(readRendered(t, dir+"/"+renderer).files)
			for _, want := range []string{"2001:db8::5/64", "fe80::1", "fd00:9::/48", "2001:db8::53"} {
				if !strings.Contains(written, want) {
					t.Errorf("with IPv4 %s, %s lacks %s:\n%s", ipv4, renderer, want, written)
				}
			}
		}
	}
}

//tier:no-qemu
func TestRenderersTakeTheAgentsAddress(t *testing.T) { withEachCloudInit(t, takesTheAgentsAddress) }

func takesTheAgentsAddress(t *testing.T, c cloudInit) {
	m := sixCards()
	m.AgentIPv6, m.IPv6Only, m.DNS = agentIPv6, true, nil
	p, err := networkFor(settings.Settings{}, m, &planning.Image{})
	if err != nil {
		t.Fatal(err)
	}
	dir := c.render(t, networkYAML(p.links, forNetplan))
	for renderer, wanted := range map[string][]string{
		"netplan/run":     {"IPv6AcceptRA=yes"},
		"eni":             {"inet6 static", "accept_ra 1"},
		"sysconfig":       {"BOOTPROTO=autoip", "IPV6_AUTOCONF=yes", "IPV6_RA_TIMEOUT=2147483647"},
		"network-manager": {"method=link-local", "[ipv6]\nmethod=auto\nmay-fail=true", "ra-timeout=2147483647"},
		"networkd":        {"DHCP=no"}, // it accepts router advertisements by default
	} {
		written := fmt.Sprint(readRendered(t, dir+"/"+renderer).files)
		for _, want := range append(wanted, agentIPv6+"/64") {
			if !strings.Contains(written, want) {
				t.Errorf("%s lacks %q:\n%s", renderer, want, written)
			}
		}
		for _, unwanted := range []string{"inet dhcp", "BOOTPROTO=dhcp", "DHCP=ipv4", "IPv6AcceptRA=False"} {
			if strings.Contains(written, unwanted) {
				t.Errorf("%s has %q:\n%s", renderer, unwanted, written)
			}
		}
	}
}

// render converts a network configuration with each of cloud-init's renderers, and with netplan.
func (c cloudInit) render(t *testing.T, config string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	if err := os.WriteFile(dir+"/network-config", []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	c.convert(t, dir)
	out, err := exec.Command("/lib/netplan/generate", "--root-dir", dir+"/netplan").CombinedOutput()
	if err != nil || len(out) > 0 {
		t.Fatalf("%v\n%s\n%s", err, out, config)
	}
	return dir
}

//tier:no-qemu
func TestRenderersTakeABridgeWithVariables(t *testing.T) { withEachCloudInit(t, takesABridge) }

func takesABridge(t *testing.T, c cloudInit) {
	m := kvmHost()
	m.Address = "10.0.0.77/23"
	dir := c.render(t, ReadNetworkTemplate(bridgeTemplate).For(m, ""))
	for renderer, port := range map[string]string{
		"netplan/run": "Bridge=br0", "eni": "bridge_ports nic1", "sysconfig": "BRIDGE=br0", "network-manager": "slave-type=bridge",
	} {
		written := fmt.Sprint(readRendered(t, dir+"/"+renderer).files)
		written = strings.ReplaceAll(written, "bridge-ports", "bridge_ports") // ifupdown takes both
		for _, want := range []string{port, mac1, "10.0.0.77", "10.0.0.1", "10.0.0.53", "10.0.0.54"} {
			if !strings.Contains(written, want) {
				t.Errorf("%s lacks %s:\n%s", renderer, want, written)
			}
		}
	}
}

//tier:no-qemu
func TestRenderersLoseNothingWithoutNetplansKeys(t *testing.T) {
	withEachCloudInit(t, losesNothingWithoutNetplansKeys)
}

func losesNothingWithoutNetplansKeys(t *testing.T, c cloudInit) {
	m := sixCards()
	m.Address = "203.0.113.7/32"
	links := LinksOn(&settings.NetworkForm{Static: true, Cards: []string{"1", "2"}, Bond: "802.3ad"}, m)
	full := c.render(t, networkYAML(links, forNetplan))
	reduced := c.render(t, networkYAML(links, forCloudInit))
	for _, renderer := range []string{"/eni", "/sysconfig", "/network-manager", "/networkd"} {
		got := fmt.Sprint(readRendered(t, reduced+renderer).files)
		want := fmt.Sprint(readRendered(t, full+renderer).files)
		if got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", renderer, got, want)
		}
	}
}
