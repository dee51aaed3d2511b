package hostnet

import (
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
)

func prefixes(text string) (all []netip.Prefix) {
	for field := range strings.FieldsSeq(text) {
		all = append(all, netip.MustParsePrefix(field))
	}
	return all
}

func nicWith(addresses string) netboot.NIC {
	return netboot.NIC{Index: 2, Addresses: prefixes(addresses), Up: true, Carrier: true}
}

func dhcpOn(name, router string) netboot.Interface {
	return netboot.Interface{Name: name, Mode: netboot.ModeDHCP, Router: netip.MustParseAddr(router)}
}

func TestInspectTellsFaultsOfTheHostFromTypos(t *testing.T) {
	t.Parallel()
	dhcp := dhcpOn("e0", "10.0.0.1")
	twoNetworks := dhcp
	twoNetworks.Networks = []netboot.Network{{Prefix: netip.MustParsePrefix("10.1.0.0/24")}}
	for name, c := range map[string]struct {
		in               netboot.Interface
		nic              netboot.NIC
		served, typo     bool
		state, fix, uses string
	}{
		"unchanged":      {in: dhcp, nic: nicWith("10.0.0.5/24"), served: true, state: service.OK, uses: "10.0.0.5/24"},
		"new address":    {in: dhcp, nic: nicWith("10.0.0.6/23"), served: true, state: service.OK, uses: "10.0.0.6/23"},
		"added again":    {in: dhcp, nic: nicWith("10.9.0.5/24 10.0.0.5/24"), served: true, state: service.OK, uses: "10.0.0.5/24"},
		"missing":        {in: dhcp, state: service.Down, fix: "10.0.0.5/24", uses: "10.0.0.5/24"},
		"no address":     {in: dhcp, nic: nicWith(""), state: service.Down, fix: "ip address add 10.0.0.5/24 dev e0", uses: "10.0.0.5/24"},
		"other subnet":   {in: dhcp, nic: nicWith("10.9.0.5/24"), state: service.Down, fix: "ip address add 10.0.0.5/24 dev e0", uses: "10.0.0.5/24"},
		"mistyped name":  {in: dhcpOn("eo", "10.0.0.1"), typo: true, state: service.Down},
		"mistyped route": {in: dhcpOn("e0", "10.9.0.1"), nic: nicWith("10.0.0.5/24"), typo: true, state: service.Down},
		"down": {in: dhcp, nic: netboot.NIC{Index: 2, Addresses: prefixes("10.0.0.5/24")},
			served: true, state: service.Down, fix: "ip link set e0 up", uses: "10.0.0.5/24"},
		"no carrier": {in: dhcp, nic: netboot.NIC{Index: 2, Addresses: prefixes("10.0.0.5/24"), Up: true},
			served: true, state: service.Down, fix: "cable", uses: "10.0.0.5/24"},
		"second address lost": {in: twoNetworks, nic: nicWith("10.0.0.5/24"),
			served: true, state: service.Warning, fix: "ip address add 10.1.0.5/24 dev e0", uses: "10.0.0.5/24"},
		"observing needs no address": {in: netboot.Interface{Name: "e0", Mode: netboot.ModeObserve}, nic: nicWith(""),
			served: true, state: service.OK},
	} {
		var used Used
		used.Inspect(twoNetworks, nicWith("10.0.0.5/24 10.1.0.5/24"))
		used.Inspect(c.in, c.nic) // the result must not fade when it is asked for again
		got := used.Inspect(c.in, c.nic)
		if (got.Err == nil) != c.served || (got.NIC.Index != 0) != c.served || got.MayBeTypo != c.typo {
			t.Errorf("%s: got %+v, want served %v and typo %v", name, got, c.served, c.typo)
		}
		if got.Report.State != c.state || !strings.Contains(got.Report.Fix, c.fix) {
			t.Errorf("%s: got %+v, want state %s and the fix %q", name, got.Report, c.state, c.fix)
		}
		if primary := got.NIC.Addresses[:min(1, len(got.NIC.Addresses))]; !slices.Equal(primary, prefixes(c.uses)) {
			t.Errorf("%s: the primary address is %v, want %q", name, primary, c.uses)
		}
	}
}

func TestDamageToTheFileIsNoticed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var used Used
	used.Inspect(dhcpOn("e0", "10.0.0.1"), nicWith("10.0.0.5/24"))
	used.SetListener("vpn.example", netip.MustParseAddr("10.200.0.1"))
	if err := used.Save(dir); err != nil {
		t.Fatal(err)
	}
	if got, err := Load(dir); err != nil || !reflect.DeepEqual(got, used) {
		t.Fatalf("loaded %+v, %v; want %+v", got, err, used)
	}
	path := filepath.Join(dir, File)
	good, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for i := range good {
		flipped := slices.Clone(good)
		flipped[i] ^= 1
		for _, damaged := range [][]byte{flipped, good[:i]} {
			if err := os.WriteFile(path, damaged, 0o600); err != nil {
				t.Fatal(err)
			}
			if got, err := Load(dir); err == nil {
				t.Fatalf("%q was loaded as %+v, want an error", damaged, got)
			}
		}
	}
}

func TestTheNodeRecordShowsWhatWasUsed(t *testing.T) {
	t.Parallel()
	record := &fleet.Node{Address: "https://10.8.0.5:8080", ClusterAddress: "10.200.0.1:4747",
		BootURLs: []string{"http://10.0.0.5:80", "http://10.1.0.5:80", "http://10.2.0.5:80", "http://10.3.0.5:80"},
		Networks: []string{"10.0.0.0/24", "10.1.0.0/23", "10.2.0.0/24"}}
	unusable := []netboot.Interface{
		dhcpOn("mistyped", "10.0.0.1"), // the host still has its address
		dhcpOn("e1", "10.1.0.1"),
		{Name: "e2", Mode: netboot.ModeProxy},
		{Name: "e3", Mode: netboot.ModeDirect},
		{Name: "new", Mode: netboot.ModeProxy},
	}
	var used Used
	used.addRecord(record, unusable, func(addr netip.Addr) bool { return addr.String() == "10.0.0.5" })
	want := map[string][]netip.Prefix{"e1": prefixes("10.1.0.5/23"), "e2": prefixes("10.2.0.5/24"), "e3": nil}
	if !reflect.DeepEqual(used.Interfaces, want) {
		t.Errorf("got the interfaces %v, want %v", used.Interfaces, want)
	}
	for addr, want := range map[string]bool{"10.200.0.1": true, "10.8.0.5": true, "10.1.0.5": true, "10.200.0.2": false} {
		if got := used.hasAddress(netip.MustParseAddr(addr)); got != want {
			t.Errorf("%s counts as used: %v, want %v", addr, got, want)
		}
	}
}
