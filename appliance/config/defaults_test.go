package config

import (
	"fmt"
	"net/netip"
	"testing"
	"time"
)

func TestAnExplicitReleaseAfterAlsoAppliesToUnaskedMachines(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]time.Duration{"region: a": time.Minute, "release_after: 10m": 10 * time.Minute, "release_after: 5s": 5 * time.Second} {
		c, _, err := Load(write(t, text), none, nil)
		if err != nil || c.ReleaseUnasked() != want {
			t.Errorf("%s: got %s (%v), want %s", text, c.ReleaseUnasked(), err, want)
		}
	}
}

func TestKnownMachinesGetLongLeasesUnlessALeaseTimeIsSet(t *testing.T) {
	t.Parallel()
	own := map[string][]netip.Prefix{"a": {netip.MustParsePrefix("10.0.0.1/24")}}
	for _, c := range []struct {
		settings string
		stored   map[string]string // for the interface's own network
		want     string            // hours there, and in the relayed network
	}{
		{"mode: dhcp", nil, "168 168"},
		{"mode: proxy", nil, "0 0"},
		{"mode: dhcp, lease_time: 30m", nil, "0 168"},
		{"mode: dhcp, lease_time: 30m, permanent_lease_time: 2d", nil, "48 48"},
		{`mode: dhcp, permanent_lease_time: ""`, nil, "0 0"},
		{"mode: dhcp", map[string]string{"lease_time": "30m"}, "0 168"},
		{"mode: dhcp", map[string]string{"permanent_lease_time": ""}, "0 168"},
		{"mode: dhcp", map[string]string{"permanent_lease_time": "2d"}, "48 168"},
	} {
		file, _, err := Load(write(t, "interfaces: [{name: a, "+c.settings+", networks: [{network: 10.9.0.0/24}]}]"), none, nil)
		if err != nil {
			t.Fatal(err)
		}
		effective, _ := Effective(file.Interfaces, own, []StoredNetwork{{Network: "10.0.0.0/24", Values: c.stored}})
		served, err := effective[0].Netboot()
		if err != nil {
			t.Fatal(err)
		}
		relayed := served.PermanentLease
		if lease := served.Networks[0].PermanentLease; lease != nil {
			relayed = *lease
		}
		if got := fmt.Sprint(served.PermanentLease.Hours(), relayed.Hours()); got != c.want {
			t.Errorf("%s with %v: got %s, want %s", c.settings, c.stored, got, c.want)
		}
	}
}
