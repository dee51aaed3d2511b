package config

import (
	"fmt"
	"net/netip"
	"runtime"
	"strings"
	"testing"
	"time"
)

func ownAddresses() map[string][]netip.Prefix {
	return map[string][]netip.Prefix{"a": {netip.MustParsePrefix("10.0.0.2/24"), netip.MustParsePrefix("10.1.0.2/24")}}
}

func loadInterfaces(t *testing.T, flag string) Config {
	t.Helper()
	c, _, err := Load("", none, map[string]string{"interfaces": flag})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestEffective(t *testing.T) {
	t.Parallel()
	type values = map[string]string
	via := []string{"10.0.0.0/24"}
	for name, tc := range map[string]struct {
		file      string
		stored    []StoredNetwork
		want, err string // want is the file if it is empty
	}{
		"set, none and absent": {file: "a,mode=dhcp,range=10.0.0.5-10.0.0.9,router=10.0.0.1,dns=10.0.0.1",
			stored: []StoredNetwork{{"10.0.0.0/24", nil, values{"range": "", "dns": "10.5.0.1,10.5.0.2", "newer": "x"}}},
			want:   "a,mode=dhcp,router=10.0.0.1,dns=10.5.0.1+10.5.0.2"},
		"other networks do not follow the primary one": {file: "a,mode=dhcp,only_listed=true,network=10.9.0.0/24",
			stored: []StoredNetwork{{"10.0.0.0/24", nil, values{"only_listed": "false", "permanent_lease_time": "2d"}}},
			want:   "a,mode=dhcp,permanent_lease_time=2d,network=10.9.0.0/24,permanent_lease_time=7d,only_listed=true"},
		"a proxy ignores lease settings": {file: "a,mode=proxy",
			stored: []StoredNetwork{{"10.9.0.0/24", via, values{"range": "10.9.0.5-10.9.0.9", "lease_time": "5m", "relays": "10.9.0.2"}}},
			want:   "a,mode=proxy,network=10.9.0.0/24,relays=10.9.0.2"},
		"added and also in the file": {file: "a,mode=dhcp,network=10.9.0.0/24,mtu=9000",
			stored: []StoredNetwork{{"10.9.0.0/24", via, values{"router": "10.9.0.1"}}},
			want:   "a,mode=dhcp,network=10.9.0.0/24,router=10.9.0.1,mtu=9000"},
		"a stored value that a new edit may not set": {file: "a,mode=dhcp",
			stored: []StoredNetwork{{"10.0.0.0/24", nil, values{"router": "10.0.0.255", "dns": "127.0.0.1"}}},
			want:   "a,mode=dhcp,router=10.0.0.255,dns=127.0.0.1"},
		"mode direct":    {file: "a,mode=direct", stored: []StoredNetwork{{"10.9.0.0/24", via, nil}}},
		"mode observe":   {file: "a,mode=observe", stored: []StoredNetwork{{"10.9.0.0/24", via, nil}}},
		"another node's": {file: "a,mode=dhcp", stored: []StoredNetwork{{"10.9.0.0/24", []string{"10.7.0.0/24"}, nil}}},
		"attached stays attached": {file: "a,mode=dhcp,network=10.1.0.0/24",
			stored: []StoredNetwork{{"10.1.0.0/24", nil, values{"relays": "10.1.0.1"}}}},
		"relayed stays relayed": {file: "a,mode=dhcp,network=10.1.0.0/24,relays=10.1.0.1",
			stored: []StoredNetwork{{"10.1.0.0/24", nil, values{"relays": ""}}}, err: "relays: without relays"},
		"no new attached network": {file: "a,mode=dhcp", stored: []StoredNetwork{{"10.1.0.0/24", via, nil}}, err: "has an address in it"},
		"overlap": {file: "a,mode=dhcp", stored: []StoredNetwork{{"10.9.1.0/24", via, nil}, {"10.9.0.0/16", via, nil}},
			want: "a,mode=dhcp,network=10.9.1.0/24", err: "overlaps network 10.9.1.0/24"},
		"a bad value skips the entry": {file: "a,mode=dhcp",
			stored: []StoredNetwork{{"10.0.0.0/24", nil, values{"range": "10.0.0.5-10.0.0.9", "router": "10.3.0.1"}}}, err: "router 10.3.0.1 is outside"},
	} {
		file := loadInterfaces(t, tc.file).Interfaces
		got, errs := Effective(file, ownAddresses(), tc.stored)
		if tc.want == "" {
			tc.want = tc.file
		}
		if got[0].String() != tc.want {
			t.Errorf("%s: got %s, want %s", name, got[0], tc.want)
		}
		if (len(errs) == 0) != (tc.err == "") || !strings.Contains(fmt.Sprint(errs), tc.err) {
			t.Errorf("%s: got errors %v, want %q", name, errs, tc.err)
		}
		if err := got[0].check(); err != nil {
			t.Errorf("%s: the result is invalid: %v", name, err)
		}
		if file[0].String() != tc.file {
			t.Errorf("%s: the file became %s", name, file[0])
		}
	}
}

func TestANetworkOverridesItsInterface(t *testing.T) {
	t.Parallel()
	c, _, err := Load(write(t, "interfaces: [{name: a, mode: dhcp, only_listed: true, networks: "+
		"[{network: 10.9.0.0/24, only_listed: false, permanent_lease_time: 2d}, {network: 10.8.0.0/24}]}]"), none, nil)
	if err != nil {
		t.Fatal(err)
	}
	got, err := c.Interfaces[0].Netboot()
	if err != nil {
		t.Fatal(err)
	}
	if own := got.Networks[0]; *own.OnlyListed || *own.PermanentLease != 48*time.Hour {
		t.Errorf("got %t and %s, want false and 48h", *own.OnlyListed, *own.PermanentLease)
	}
	if other := got.Networks[1]; other.OnlyListed != nil || other.PermanentLease != nil {
		t.Errorf("got %+v, want it to inherit", other)
	}
}

func TestANetworkHasOneRange(t *testing.T) {
	t.Parallel()
	_, _, inFile := Load(write(t, "interfaces: [{name: a, mode: dhcp, range: [10.0.0.1-10.0.0.2, 10.0.0.5-10.0.0.6]}]"), none, nil)
	_, _, inFlag := Load("", none, map[string]string{"interfaces": "a,mode=dhcp,range=10.0.0.1-10.0.0.2,10.0.0.5-10.0.0.6"})
	for _, err := range []error{inFile, inFlag} {
		if !strings.Contains(fmt.Sprint(err), "only one DHCP range") {
			t.Errorf("got %v, want an error about one range", err)
		}
	}
}

func TestOnlyRelayedNetworksNeedARouter(t *testing.T) {
	t.Parallel()
	c := loadInterfaces(t, "a,mode=dhcp,network=10.1.0.0/24,network=10.8.0.0/24,router=10.8.0.1,network=10.9.0.0/24;b,mode=proxy,network=10.7.0.0/24")
	if got := c.Warnings(ownAddresses()); len(got) != 1 || !strings.Contains(got[0], "10.9.0.0/24 has no router") {
		t.Errorf("got %q, want one warning about 10.9.0.0/24", got)
	}
}

// The test is not parallel, because it measures the allocations of the whole process.
func TestManyNetworksTakeLinearMemory(t *testing.T) {
	allocated := func(count int) uint64 {
		lines := []string{"interfaces:\n- name: a\n  mode: dhcp\n  networks:"}
		var stored []StoredNetwork
		for i := range count {
			lines = append(lines, fmt.Sprintf("  - {network: 10.%d.%d.0/24, range: 10.%[1]d.%[2]d.9-10.%[1]d.%[2]d.99}", 10+i/256, i%256))
			stored = append(stored, StoredNetwork{Network: fmt.Sprintf("10.%d.%d.0/24", 100+i/256, i%256), Via: []string{"10.0.0.0/24"}})
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		c, _, err := Load(write(t, strings.Join(lines, "\n")), none, nil)
		if err != nil {
			t.Fatal(err)
		}
		Show(c, nil)
		got, errs := Effective(c.Interfaces, ownAddresses(), stored)
		if len(got[0].Networks) != 2*count {
			t.Fatalf("got %d networks, want %d: %v", len(got[0].Networks), 2*count, errs)
		}
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	if few, many := allocated(500), allocated(5000); many > 15*few {
		t.Errorf("5,000 networks allocate %d bytes and 500 allocate %d, want at most 15 times as much", many, few)
	}
}

func FuzzNormalizeSetting(f *testing.F) {
	for key, value := range map[string]string{"range": "10.0.0.5 - 10.0.0.9", "dns": "10.0.0.1, 10.0.0.2", "only_listed": "TRUE",
		"permanent_lease_time": "7d", "lease_time": "30m", "domain": "a.example", "router": "10.0.0.1+10.0.0.3", "mode": "dhcp"} {
		f.Add(key, value)
	}
	network := netip.MustParsePrefix("10.0.0.0/24")
	f.Fuzz(func(t *testing.T, key, value string) {
		normal, err := NormalizeSetting(network, key, value)
		if err != nil {
			return
		}
		if again, err := NormalizeSetting(network, key, normal); again != normal || err != nil {
			t.Fatalf("%s: %q became %q, and then %q: %v", key, value, normal, again, err)
		}
		stored := []StoredNetwork{{Network: network.String(), Values: map[string]string{key: normal}}}
		got, errs := Effective([]Interface{{Name: "a", Mode: "dhcp"}}, ownAddresses(), stored)
		if err := got[0].check(); err != nil || len(errs) > 0 {
			t.Fatalf("%s: %q was accepted, but a node refuses it: %v %v", key, value, err, errs)
		}
	})
}
