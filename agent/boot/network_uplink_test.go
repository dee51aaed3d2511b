package boot

import (
	"reflect"
	"strings"
	"testing"
)

// Whatever network passes the check comes back from its own words, and has none that GRUB would read as its own.
func FuzzUplink(f *testing.F) {
	f.Add("lpmos.card=02:00:00:00:00:01 lpmos.bond=802.3ad lpmos.hash=layer3+4 lpmos.vlan=30 lpmos.mtu=9000 lpmos.address=10.0.0.5/32 lpmos.gateway=10.1.0.1 lpmos.route=10.2.0.0/16,10.1.0.2 lpmos.dns=::1")
	f.Add("lpmos.dns=fe80::1%'x")
	f.Fuzz(func(t *testing.T, line string) {
		u := ParseCmdline(line).Uplink
		if u.Check() == nil && (!reflect.DeepEqual(ParseCmdline(u.Args()).Uplink, u) || strings.ContainsAny(u.Args(), "'\"\\;$")) {
			t.Errorf("%#v is written as %s", u, u.Args())
		}
	})
}
