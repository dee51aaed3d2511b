package lab

import (
	"context"
	"fmt"
	"io"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/vishvananda/netlink"

	"github.com/lpmos/lpmos/appliance/lab/netns"
)

func TestEachSiteHasItsOwnNodeRegionAndNetworks(t *testing.T) {
	o, err := Options{Dir: "/r", Sites: 3, Machines: 4}.withDefaults()
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, n := range nodes(o) {
		got = append(got, strings.Join([]string{n.Name, n.Region, n.IP, n.Site.BMCNetwork(), n.ClusterAddress()}, " "))
	}
	for i, m := range machines(o) {
		got = append(got, fmt.Sprint(m.Name, " ", m.cards()[0].bridge, " ", m.Site.bmcAddress(i)))
	}
	got = append(got, fmt.Sprint("sim20256 ", Site(2).bmcAddress(20256)))
	want := []string{
		"n1 dc1 10.101.0.1 10.201.0.0/16 10.100.0.1:4747",
		"n2 dc2 10.102.0.1 10.202.0.0/16 10.100.0.2:4747",
		"n3 dc3 10.103.0.1 10.203.0.0/16 10.100.0.3:4747",
		"m1 rack1 10.201.0.1", "m2 rack2 10.202.0.2", "m3 rack3 10.203.0.3", "m4 rack1 10.201.0.4",
		"sim20256 10.202.1.1",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A node reaches only the BMCs of its own site, and still does while its WAN link is cut.
func TestSitesShareOnlyTheWAN(t *testing.T) {
	t.Parallel()
	r := testRack(t, Options{Sites: 3, Machines: 3, StartOff: true, ExternalDHCP: true})
	c, ctx := r.Client(), patience(t)
	check := func(when, wantNodes string) {
		t.Helper()
		if got := reach(t, r.Nodes()...); got != wantNodes {
			t.Errorf("%s, nodes reach each other as %s, want %s", when, got, wantNodes)
		}
		var got []string
		for _, n := range r.Nodes() {
			for _, m := range []string{"10.201.0.1", "10.202.0.2", "10.203.0.3"} {
				var reached bool
				ask(t, n.URL+"/reaches?address="+m+":443", &reached)
				if reached {
					got = append(got, n.Name+">"+m)
				}
			}
		}
		if want := []string{"n1>10.201.0.1", "n2>10.202.0.2", "n3>10.203.0.3"}; !slices.Equal(got, want) {
			t.Errorf("%s, nodes reach BMCs as %v, want %v", when, got, want)
		}
	}
	check("at first", everybody)
	mustSucceed(t, c.CutNode(ctx, "dc2"))
	check("with dc2 cut", "n1>n3 n3>n1")
	mustSucceed(t, c.HealNode(ctx, "n2"))
	untilNil(t, "n2 is reached again", func() error {
		if got := reach(t, r.Nodes()...); got != everybody {
			return fmt.Errorf("got %s, want %s", got, everybody)
		}
		return nil
	})

	var answer strings.Builder
	mustSucceed(t, c.Connect(ctx, netip.MustParseAddrPort("10.203.0.3:443"), strings.NewReader("GET / HTTP/1.0\r\n\r\n"), &answer))
	if !strings.HasPrefix(answer.String(), "HTTP/1.0 ") {
		t.Errorf("a connection into the third site got %q, want an HTTP response", answer.String())
	}
	mustSucceed(t, c.SetBMCFaults(ctx, "m3", "silent"))
	all, err := c.BMCs(ctx)
	if err != nil || len(all) != 3 || !slices.Equal(all[2].Faults, []string{"silent"}) {
		t.Errorf("got BMCs %+v and %v, want three, of which the last is silent", all, err)
	}
	mustFail(t, c.SwapBMCs(ctx, "m1", "m2"), "different sites")
	mustFail(t, c.CutNode(ctx, "dc4"), "available sites: dc1, dc2, dc3")
}

func TestAWANLimitAppliesBothWaysUntilItIsRemoved(t *testing.T) {
	t.Parallel()
	r := testRack(t, Options{Sites: 2, Simulated: true, Regions: []string{"fra", "ams"}})
	c, ctx := r.Client(), patience(t)
	check := func(want Rate) {
		t.Helper()
		s, err := c.State(ctx)
		mustSucceed(t, err)
		got := []Rate{s.Sites[1].Limit, kernelLimit(t, s.PID, "wan2"), kernelLimit(t, s.Nodes[1].PID, wanEnd)}
		if !slices.Equal(got, []Rate{want, want, want}) {
			t.Errorf("the reported, inbound and outbound limits are %v, want %v", got, want)
		}
		if other := kernelLimit(t, s.PID, "wan1"); other != 0 {
			t.Errorf("the other site is limited to %v", other)
		}
	}
	for _, rate := range []Rate{0, minRate, maxRate, 2e6} {
		mustSucceed(t, c.LimitWAN(ctx, "ams", rate))
		check(rate)
	}
	if got, want := reach(t, r.Nodes()...), "n1>n2 n2>n1"; got != want {
		t.Errorf("nodes reach each other as %s, want %s", got, want)
	}
	mustSucceed(t, c.CutNode(ctx, "ams"))
	mustSucceed(t, c.HealNode(ctx, "ams"))
	check(2e6)
	mustFail(t, c.LimitWAN(ctx, "ams", -1), "must be 8kbit to 10gbit")
	mustSucceed(t, c.LimitWAN(ctx, "n2", 0))
	check(0)
}

// kernelLimit returns the rate of the token bucket on a device in the namespace of a process.
func kernelLimit(t *testing.T, pid int, device string) (rate Rate) {
	t.Helper()
	ns, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", pid))
	mustSucceed(t, err)
	defer func() { _ = ns.Close() }()
	mustSucceed(t, netns.Do(ns, func() error {
		link, err := netlink.LinkByName(device)
		if err != nil {
			return err
		}
		all, err := netlink.QdiscList(link)
		for _, q := range all {
			if bucket, ok := q.(*netlink.Tbf); ok {
				rate = Rate(8 * bucket.Rate)
			}
		}
		return err
	}))
	return rate
}

func TestEachSiteHasRoomForOneFleet(t *testing.T) {
	t.Parallel()
	c := testRack(t, Options{Sites: 2, Simulated: true}).Client()
	ctx, cancel := context.WithCancel(patience(t))
	says, ended := newEvents(), make(chan error)
	go func() { ended <- c.SimulateAt(ctx, 1, []byte("stay"), says) }()
	says.wait(ctx, t, "stay 10.101.255.254/16")

	var out strings.Builder
	mustSucceed(t, c.SimulateAt(ctx, 2, []byte("hello"), &out))
	if want := "hello 10.102.255.254/16"; !strings.HasPrefix(out.String(), want) {
		t.Errorf("the fleet at the second site said %q, want %q", out.String(), want)
	}
	mustFail(t, c.SimulateAt(ctx, 1, nil, io.Discard), "another fleet is already running")
	for _, site := range []Site{-1, 0, 3, 99} {
		mustFail(t, c.SimulateAt(ctx, site, nil, io.Discard), "specify a valid site")
	}
	cancel()
	<-ended //nolint:errcheck // only its end matters, and staticcheck refuses _ = <-
}

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func mustFail(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got error %v, want one with %q", err, want)
	}
}

func TestRatesAreRead(t *testing.T) {
	good := map[string]Rate{"off": 0, "8kbit": 8e3, "2mbit": 2e6, "1.5 Mbit/s": 15e5, "10gbit": 1e10}
	for text, want := range good {
		got, err := ParseRate(text)
		if err != nil || got != want {
			t.Errorf("%q: got %d and %v, want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "2", "2MB", "2mbps", "-1mbit", "0mbit", "7kbit", "11gbit", "1e3kbit", "NaNmbit"} {
		_, err := ParseRate(text)
		mustFail(t, err, "or off for no limit")
	}
}

func FuzzParseRate(f *testing.F) {
	for _, seed := range []string{"off", "512kbit", "1.5 Mbit/s", "9.999999999gbit", strings.Repeat("9", 400) + "gbit"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		rate, err := ParseRate(text)
		if err != nil {
			return
		}
		again, err := ParseRate(rate.String())
		if err != nil || again != rate {
			t.Errorf("%q is %d, but its text %q gives %d and %v", text, rate, rate, again, err)
		}
	})
}
