package config

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/netboot"
)

func loadInterfaceFlag(text string) (Config, error) {
	cfg, _, err := Load("", func(string) string { return "" }, map[string]string{"interfaces": text})
	return cfg, err
}

func TestIPv6NetworksInFlags(t *testing.T) {
	t.Parallel()
	want := []netip.Prefix{netip.MustParsePrefix("2001:db8:1::/64"), netip.MustParsePrefix("fd00:9::/64")}
	for text, mode := range map[string]netboot.Mode{
		"eno2,mode=ipv6,ipv6=2001:db8:1::/64+fd00:9::/64":                                   netboot.ModeOff,
		"eno2,ipv6=2001:DB8:1:0::/64,fd00:9::/64,mode=ipv6,only_listed=true,uplink_limit=5": netboot.ModeOff,
		"eno2,mode=proxy,ipv6=2001:db8:1::/64, fd00:9::/64":                                 netboot.ModeProxy,
	} {
		cfg, err := loadInterfaceFlag(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		again, err := loadInterfaceFlag(cfg.Interfaces[0].String())
		if err != nil {
			t.Fatalf("%s: %v", cfg.Interfaces[0], err)
		}
		got, err := again.Interfaces[0].Netboot()
		if err != nil || got.Mode != mode || !slices.Equal(got.IPv6, want) {
			t.Errorf("%s: got mode %s, networks %v, error %v; want %s, %v", text, got.Mode, got.IPv6, err, mode, want)
		}
	}
}

func TestInvalidIPv6Settings(t *testing.T) {
	t.Parallel()
	const valid = "eno2,mode=ipv6,ipv6=fd00:1::/64"
	for text, want := range map[string]string{
		"eno2,mode=ipv6":                            "requires the interface's network",
		"eno2,mode=ipv6,ipv6=":                      "invalid IPv6 network",
		"eno2,mode=ipv6,ipv6=fd00:1::1":             "invalid IPv6 network",
		"eno2,mode=ipv6,ipv6=10.0.0.0/24":           "invalid IPv6 network",
		"eno2,mode=ipv6,ipv6=::ffff:10.0.0.0/64":    "invalid IPv6 network",
		"eno2,mode=ipv6,ipv6=fd00:1::/48":           "not a /64",
		"eno2,mode=ipv6,ipv6=fd00:1::1/64":          "use the network address fd00:1::/64",
		"eno2,mode=ipv6,ipv6=fe80::/64":             "link-local",
		"eno2,mode=ipv6,ipv6=ff02::/64":             "multicast",
		"eno2,mode=ipv6,ipv6=::/64":                 "reserved",
		"eno2,mode=direct,ipv6=fd00:1::/64":         "requires dhcp, proxy or ipv6 mode",
		"eno2,mode=off,ipv6=fd00:1::/64":            "requires dhcp, proxy or ipv6 mode",
		valid + "+fd00:1:0::/64":                    "listed twice",
		valid + ";eno3,mode=proxy,ipv6=fd00:1::/64": "both eno2 and eno3",
		valid + ",range=10.0.0.5-10.0.0.9":          "range applies only to IPv4",
		valid + ",router=10.0.0.1":                  "router applies only to IPv4",
		valid + ",dns=fd00:1::53":                   "dns applies only to IPv4",
		valid + ",mtu=9000":                         "mtu applies only to IPv4",
		valid + ",option.150=ip:10.0.0.1":           "options applies only to IPv4",
		valid + ",network=10.9.0.0/24":              "networks applies only to IPv4",
	} {
		_, err := loadInterfaceFlag(text)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want %q", text, err, want)
		}
	}
}

func TestStoredOnlyListedDoesNotOpenRelayedIPv6Networks(t *testing.T) {
	t.Parallel()
	file := []Interface{{Name: "eno2", Mode: "proxy", OnlyListed: true, IPv6: []string{"fd00:1::/64", "fd00:9::/64"}}}
	own := map[string][]netip.Prefix{"eno2": {netip.MustParsePrefix("10.0.0.1/24")}}
	stored := []StoredNetwork{{Network: "10.0.0.0/24", Values: map[string]string{"only_listed": "false"}}}
	got, errs := Effective(file, own, stored)
	if !got[0].OnlyListed || len(errs) != 1 {
		t.Errorf("got only_listed %v and errors %v, want true and one error", got[0].OnlyListed, errs)
	}
}
