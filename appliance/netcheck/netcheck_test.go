package netcheck

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/event"
)

func TestMain(m *testing.M) { os.Exit(testkit.RunApart(m)) }

var rack = netip.MustParsePrefix("10.9.0.0/24")

// site is a host whose NIC boot0 is on the switch "lan". The router behind it also has the switch "office", and the
// address of the rack's relay.
type site struct {
	*testing.T
	router  testkit.Network
	in      netboot.Interface
	watcher Watcher
	now     time.Time
	events  []event.Event
}

// shell defines the commands that scripts use. "plug NIC SWITCH" connects a new NIC. The cleanup deletes
// the interfaces of group 7.
const shell = `sudo() { "$@"; }
sysctl() { shift; for s; do k=${s%%=*}; case $k in net.*) k=$(echo $k | tr . /);; esac; echo ${s#*=} >/proc/sys/$k; done; }
conf() { echo $3 >/proc/sys/net/ipv4/conf/$1/$2; }
far() { nsenter -n -t $ROUTER "$@"; }
plug() {
	ip link add $1 group 7 up type veth peer name p$1 netns $ROUTER; far ip link set p$1 master $2 up
	for try in $(seq 1000); do far ip -d link show p$1 | grep -q 'state forwarding' && return; sleep 0.02; done; false
}
`

func newSite(t *testing.T) *site {
	testkit.Need(t, "ip", "nsenter")
	testkit.NeedApart(t)
	testkit.Slow(t)
	s := &site{T: t, router: testkit.NewNetwork(t), now: time.Now(),
		in: netboot.Interface{Name: "boot0", Mode: netboot.ModeDHCP, Router: netip.MustParseAddr("10.2.0.254")}}
	t.Cleanup(func() {
		s.watcher.close()
		s.sh("ip link del group 7")
	})
	s.sh(`for scope in all default; do for key in arp_ignore arp_announce arp_filter rp_filter; do conf $scope $key 0; done; done
		far sh -ec 'echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore; ip link set lo up; ip address add 10.9.0.1/32 dev lo
			ip link add lan address 02:00:00:00:01:01 up type bridge; ip address add 10.2.0.254/24 dev lan
			ip link add office address 02:00:00:00:01:02 up type bridge; ip address add 10.200.0.254/24 dev office'
		ip link set lo up; plug boot0 lan; ip address add 10.2.0.1/24 dev boot0 metric 100`)
	return s
}

func (s *site) sh(script string) {
	s.Helper()
	cmd := exec.Command("sh", "-ec", shell+script)
	cmd.Env = append(os.Environ(), "ROUTER="+s.router.PID)
	if out, err := cmd.CombinedOutput(); err != nil {
		s.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// problems runs one round.
func (s *site) problems() []service.Report {
	s.Helper()
	s.now = s.now.Add(roundEvery)
	absent := netboot.Interface{Name: "absent0", Mode: netboot.ModeDHCP}
	err := s.watcher.round([]netboot.Interface{absent, s.in}, s.now, func(e event.Event) { s.events = append(s.events, e) })
	if err != nil {
		s.Fatal(err)
	}
	return slices.DeleteFunc(slices.Clone(s.watcher.Reports()), func(r service.Report) bool { return r.State == service.OK })
}

func (s *site) wantHealthy() {
	s.Helper()
	if got := s.problems(); len(got) > 0 {
		s.Fatalf("got %+v, want no problem", got)
	}
}

// wantProblem repeats the traffic until there is one problem.
func (s *site) wantProblem(name, subject string, traffic func()) service.Report {
	s.Helper()
	var got []service.Report
	testkit.Until(s, "a problem is reported", func() bool {
		traffic()
		got = s.problems()
		return len(got) > 0
	})
	if len(got) != 1 || got[0].Service != name || got[0].Subject != subject {
		s.Fatalf("got %+v, want one problem with %s %s", got, name, subject)
	}
	return got[0]
}

// send sends a relayed request from the router.
func (s *site) send(to string, request *dhcpv4.DHCPv4) {
	s.Helper()
	err := s.router.Do(func() error {
		conn, err := net.Dial("udp4", to+":67")
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close() }()
		_, err = conn.Write(request.ToBytes())
		return err
	})
	if err != nil {
		s.Fatal(err)
	}
}

const machine = "02:00:00:00:09:01"

func discover(t testing.TB, relay string) *dhcpv4.DHCPv4 {
	request, err := dhcpv4.NewDiscovery(net.HardwareAddr{2, 0, 0, 0, 9, 1}, dhcpv4.WithGatewayIP(net.ParseIP(relay)))
	if err != nil {
		t.Fatal(err)
	}
	return request
}

// askARP makes the router request the boot address.
func (s *site) askARP() {
	s.sh("far ip neigh flush dev lan")
	s.send("10.2.0.1", discover(s, "10.99.0.1"))
}

func TestSecondNIC(t *testing.T) {
	const addressed = "plug spare0 lan; ip address add 10.2.0.2/24 dev spare0 metric 200;"
	const preferred = "plug spare0 lan; ip address add 10.2.0.2/24 dev spare0 metric 50;"
	for name, c := range map[string]struct {
		setup   string
		answers bool
		passive bool // only the machines' requests show it
	}{
		"in the subnet":              {setup: addressed + "conf all rp_filter 2", answers: true},
		"without an address":         {setup: "plug spare0 lan", answers: true},
		"with the boot address":      {setup: "plug spare0 lan; ip address add 10.2.0.1/32 dev spare0", answers: true},
		"a bridge":                   {setup: "plug port0 lan; ip link add spare0 group 7 up type bridge; ip link set port0 master spare0", answers: true},
		"preferred under rp_filter":  {setup: preferred + "conf all rp_filter 1", answers: true},
		"preferred under arp_filter": {setup: preferred + "conf all arp_filter 1", answers: true},
		"a macvlan":                  {setup: "ip link add spare0 link boot0 up type macvlan", answers: true, passive: true},
		"no_probe":                   {setup: addressed, answers: true, passive: true},
		"another switch":             {setup: "plug spare0 office; ip address add 10.2.0.2/24 dev spare0 metric 200"},
		"arp_ignore":                 {setup: addressed + "conf spare0 arp_ignore 1"},
		"arp_filter":                 {setup: addressed + "conf all arp_filter 1"},
		"strict rp_filter":           {setup: addressed + "conf all rp_filter 1"},
		"loose rp_filter, no IP":     {setup: "plug spare0 lan; conf all rp_filter 2"},
		"ARP off":                    {setup: addressed + "ip link set spare0 arp off"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.in.NoProbe = name == "no_probe"
			s.wantHealthy()
			s.sh(c.setup)
			if !c.answers || c.passive {
				s.wantHealthy()
			}
			if !c.answers {
				s.askARP()
				s.wantHealthy()
				return
			}
			traffic := func() {}
			if c.passive {
				traffic = s.askARP
			}
			got := s.wantProblem(service.ARP, "boot0", traffic)
			fault, _ := s.watcher.FaultFor(machine, netip.MustParseAddr("10.2.0.100"))
			if !strings.Contains(got.Problem, "on spare0,") || fault.Fix != got.Fix {
				t.Errorf("got %+v and the machine's fault %+v, want both to name spare0", got, fault)
			}
			s.sh(got.Fix)
			s.wantHealthy()
			s.askARP()
			s.sh(`far ip neigh show 10.2.0.1 | grep -q "$(ip -br link show boot0 | grep -o '..:..:..:..:..:..')"`)
		})
	}
}

func TestSecondNICMovesToAnotherSwitch(t *testing.T) {
	s := newSite(t)
	s.sh("plug spare0 lan")
	s.wantProblem(service.ARP, "boot0", func() {})
	s.sh("far ip link set pspare0 master office")
	s.now = s.now.Add(probeValid)
	s.wantHealthy()
}

func TestServedBridgeAndObserveMode(t *testing.T) {
	s := newSite(t)
	s.sh(`ip address flush dev boot0; ip link add br0 group 7 address 02:00:00:00:00:01 up type bridge
		ip link set boot0 master br0; ip address add 10.2.0.1/24 dev br0; plug office0 office`)
	s.in.Name = "br0"
	s.wantHealthy()
	s.askARP()
	s.wantHealthy()
	s.sh("plug spare0 lan")
	s.wantProblem(service.ARP, "br0", func() {})
	s.in.Mode = netboot.ModeObserve
	s.wantHealthy()
}

const office = "plug office0 office; ip address add 10.200.0.1/24 dev office0; ip route add default via 10.200.0.254;"

func TestRoutes(t *testing.T) {
	const via = " via 10.2.0.254 dev boot0"
	const second = "ip route add default metric 9" + via + ";"
	for name, c := range map[string]struct{ setup, relay, fix string }{
		"no route":             {fix: "add 10.9.0.0/24"},
		"default elsewhere":    {setup: office, fix: "add 10.9.0.0/24"},
		"routed elsewhere":     {setup: office + "ip route add 10.9.0.0/24 via 10.200.0.254", fix: "replace 10.9.0.0/24"},
		"attached elsewhere":   {setup: office + "ip address add 10.9.0.7/24 dev office0", fix: "append 10.9.0.0/24"},
		"relay outside":        {setup: "ip route add 10.9.0.0/24" + via, relay: "10.8.0.1", fix: "add 10.8.0.1/32"},
		"strict rp_filter":     {setup: office + second + "conf all rp_filter 1", fix: "add 10.9.0.0/24"},
		"second default route": {setup: office + second},
		"larger prefix":        {setup: "ip route add 10.8.0.0/15" + via, relay: "10.2.0.9"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.sh("conf all arp_ignore 1\n" + c.setup)
			preview := RouteWarnings([]netboot.Interface{s.in}, rack)["boot0"]
			s.in.Networks = []netboot.Network{{Prefix: rack}}
			if c.relay != "" {
				s.in.Networks[0].Relays = []netip.Addr{netip.MustParseAddr(c.relay)}
			} else if (preview != "") != (c.fix != "") || !strings.Contains(preview, c.fix) {
				t.Errorf("got the preview %q, want %q in it", preview, c.fix)
			}
			if c.fix != "" {
				got := s.wantProblem(service.Relay, rack.String(), func() {})
				if want := "sudo ip route " + c.fix + via; got.Fix != want {
					t.Fatalf("got %q, want %q", got.Fix, want)
				}
				s.sh(got.Fix)
			}
			s.wantHealthy()
		})
	}
}

func TestTheRouterIsLearnedFromItsRequests(t *testing.T) {
	s := newSite(t)
	s.in = netboot.Interface{Name: "boot0", Mode: netboot.ModeProxy, Networks: []netboot.Network{{Prefix: rack}}}
	testkit.Until(t, "the machine's fault names the router", func() bool {
		s.send("10.2.0.1", discover(t, "10.9.0.1"))
		s.problems()
		fault, _ := s.watcher.FaultFor(machine, netip.Addr{})
		return fault.Fix == "sudo ip route add 10.9.0.0/24 via 10.2.0.254 dev boot0"
	})
}

func TestThousandsOfUnroutedNetworks(t *testing.T) {
	s := newSite(t)
	for i := range 2000 {
		s.in.Networks = append(s.in.Networks, netboot.Network{Prefix: netip.MustParsePrefix(fmt.Sprintf("10.%d.%d.0/24", 16+i/250, i%250))})
	}
	if got := s.problems(); len(got) != maxRelayReports || !strings.Contains(got[len(got)-1].Problem, "1990") {
		t.Fatalf("got %+v, want %d reports and a count of the others", got, maxRelayReports)
	}
	s.sh("ip route add 10.16.0.0/12 via 10.2.0.254")
	s.problems()
	s.problems()
	s.wantHealthy()
}

func TestRequestsOnTheWrongInterface(t *testing.T) {
	s := newSite(t)
	s.sh(office + "conf all arp_ignore 1; ip route add 10.9.0.0/24 via 10.2.0.254")
	s.in.Networks = []netboot.Network{{Prefix: rack}}
	s.wantHealthy()
	other, err := net.ListenPacket("udp4", ":67") // the port is still free for other programs
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = other.Close() }()

	both := discover(t, "10.9.0.1")
	s.send("10.200.0.1", both)
	s.wantHealthy()
	s.send("10.2.0.1", both)
	s.send("10.200.0.1", both)
	s.send("10.200.0.1", discover(t, "10.99.0.1"))
	s.wantHealthy()
	s.wantHealthy()

	got := s.wantProblem(service.Relay, rack.String(), func() { s.send("10.200.0.1", discover(t, "10.9.0.1")) })
	if !strings.Contains(got.Problem, "office0") || !strings.HasSuffix(got.Fix, "ip helper-address 10.2.0.1") {
		t.Errorf("got %+v, want office0 as the cause and the boot address in the fix", got)
	}
	if len(s.events) != 1 || s.events[0].MAC != machine || s.events[0].End != event.EndWrongInterface {
		t.Errorf("got the events %+v, want one for %s", s.events, machine)
	}
	testkit.Until(t, "a request on the right interface clears the report", func() bool {
		s.send("10.2.0.1", discover(t, "10.9.0.1"))
		return len(s.problems()) == 0
	})
}

func FuzzParseRelayed(f *testing.F) {
	request := discover(f, "10.9.0.1")
	request.UpdateOption(dhcpv4.OptRelayAgentInfo(dhcpv4.OptGeneric(dhcpv4.LinkSelectionSubOption, []byte{10, 8, 0, 1})))
	f.Add(slices.Concat([]byte{0x45}, make([]byte, 27), request.ToBytes()))
	f.Fuzz(func(t *testing.T, packet []byte) {
		if got, ok := parseRelayed(packet); ok && (!got.to.Is4() || !got.selected.Is4()) {
			t.Errorf("got %+v, want IPv4 addresses", got)
		}
	})
}
