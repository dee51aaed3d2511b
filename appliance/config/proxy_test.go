package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestTheKeysForProxiesAndLongLeases(t *testing.T) {
	t.Parallel()
	const dhcp = "eno1,mode=dhcp,range=10.0.0.100-10.0.0.199,only_listed=true,permanent_lease_time="
	for want, flags := range map[string]map[string]string{
		"https://lpmos.example.org [127.0.0.1/32 fd00::/8] <nil>": {"public_url": "https://LPMOS.example.org:443/", "trusted_proxies": "127.0.0.1,fd00::/8", "interfaces": dhcp + "7d"},
		"under a subpath":       {"public_url": "https://example.org/lpmos/"},
		"must be an HTTPS URL":  {"public_url": "lpmos.example.org"},
		"requires public_url":   {"trusted_proxies": "127.0.0.1"},
		"invalid proxy address": {"public_url": "https://example.org", "trusted_proxies": "0.0.0.0/0"},
		"between 2h and 30d":    {"interfaces": dhcp + "31d"},
		"requires dhcp mode":    {"interfaces": "eno1,mode=proxy,permanent_lease_time=7d"},
	} {
		c, _, err := Load("", func(string) string { return "" }, flags)
		got := fmt.Sprint(c.Public(), c.Proxies(), err)
		if !strings.Contains(got, want) {
			t.Errorf("%v: %s", flags, got)
		}
	}
}
