package takeover

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/sysfs"
)

// server has two cards in a bond, a VLAN on that, a bridge with a guest on that, a third card, a tunnel and Docker.
func server(t *testing.T) linux {
	root := t.TempDir()
	for name, text := range map[string]string{
		"eno1/device": "", "eno1/address": "02:00:00:00:00:01",
		"eno2/device": "", "eno2/address": "02:00:00:00:00:02",
		"eno3/device": "", "eno3/address": "02:00:00:00:00:03", "eno3/mtu": "1500",
		"bond0/lower_eno1": "", "bond0/lower_eno2": "", "bond0/address": "02:00:00:00:00:02",
		"bond0/bonding/mode": "802.3ad 4", "bond0/bonding/xmit_hash_policy": "layer3+4 1",
		"up/lower_bond0": "", "../../../proc/net/vlan/up": "up  VID: 30\t REORDER_HDR: 1",
		"vmbr0/bridge": "", "vmbr0/lower_up": "", "vmbr0/lower_tap1": "", "vmbr0/mtu": "9000",
		"docker0/bridge": "", "docker0/lower_veth1": "",
		"../../../etc/resolv.conf": "nameserver 127.0.0.53", "../../../run/systemd/resolve/resolv.conf": "# x\nnameserver 10.0.0.53\nnameserver",
	} {
		file := filepath.Join(root, netDir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text+"\n"), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	return linux{probe: inventory.Linux{Dir: sysfs.Dir(root)}}
}

func TestTheNetworkIsCarriedOverOrRefused(t *testing.T) {
	prefix, addr, l := netip.MustParsePrefix, netip.MustParseAddr, server(t)
	k := kernelNetwork{
		addresses: []address{{link: "vmbr0", prefix: prefix("10.0.0.5/24")}, {link: "eno3", prefix: prefix("192.0.2.7/32")},
			{link: "eno3", prefix: prefix("10.3.0.9/24"), leased: true}, {link: "wg0", prefix: prefix("10.9.0.2/24")},
			{link: "docker0", prefix: prefix("172.17.0.1/16")}},
		routes: []route{{link: "eno3", to: prefix("0.0.0.0/0"), via: addr("198.51.100.1")},
			{link: "vmbr0", to: prefix("10.1.0.0/16"), via: addr("10.0.0.1")}, {link: "wg0", to: prefix("10.9.0.0/24")}, {to: prefix("10.8.0.0/24")}},
	}
	for _, c := range []struct{ from, node, want string }{
		{"10.0.0.5", "10.1.0.1", " card=02:00:00:00:00:02 card=02:00:00:00:00:01 bond=802.3ad hash=layer3+4 vlan=30 mtu=9000 address=10.0.0.5/24 route=10.1.0.0/16,10.0.0.1" +
			" dns=10.0.0.53 [192.0.2.7/32 on eno3 10.3.0.9/24 on eno3] <nil>"},
		{"192.0.2.7", "203.0.113.1", " card=02:00:00:00:00:03 address=192.0.2.7/32 gateway=198.51.100.1 dns=10.0.0.53 [10.0.0.5/24 on vmbr0] <nil>"},
		{"10.3.0.9", "203.0.113.1", " card=02:00:00:00:00:03 [10.0.0.5/24 on vmbr0 192.0.2.7/32 on eno3] <nil>"},
		{"10.9.0.2", "10.9.0.1", "unsupported interface wg0"},
		{"10.0.0.5", "10.8.0.1", "no simple route"},
		{"10.0.0.5", "203.0.113.1", "no simple route"},
		{"10.0.0.5", "10.0.0.5", "the host being installed"},
	} {
		u, err := l.describe(k, addr(c.from), addr(c.node))
		if got := fmt.Sprintln(strings.ReplaceAll(u.Args(), "lpmos.", ""), u.LeftBehind, err); !strings.Contains(got, c.want) {
			t.Errorf("from %s to %s: %s, want %s", c.from, c.node, got, c.want)
		}
	}
}
