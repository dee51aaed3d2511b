package cloudinit

import (
	"cmp"
	"strings"

	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

var (
	runsOverIPv6 = among("ip6gre ip6gretap ip6ip6 ipip6 vti6")
	takesKeys    = among("gre gretap ip6gre ip6gretap vti vti6")
)

func (t *topology) checkTunnel(d *device) {
	mode := read(d.get("mode"))
	if mode == "wireguard" {
		t.checkWireGuard(d)
		return
	}
	for _, key := range []*pyyaml.Node{d.get("key"), d.get("keys")} {
		for _, half := range []*pyyaml.Node{key, pyyaml.Child(key, "input"), pyyaml.Child(key, "output")} {
			t.checkTunnelKey(mode, half)
		}
	}
	if ttl := d.get("ttl"); ttl != nil && isNumber(ttl.Read) && number(ttl.Read) > 255 {
		t.refuse(ttl.At, "ttl must be a number from 1 to 255")
	}
	if ports := d.get("port-range"); ports != nil && len(ports.Items) != 2 {
		t.refuse(ports.At, "port-range must be the first and the last port, such as [4000, 4100]")
	}
	if mode == "vxlan" {
		t.checkVXLAN(d)
		return
	}
	t.need(d, "remote", "192.0.2.1")
	if d.get("local") == nil {
		t.warnOfOlder(d.At, `tunnel %.60s requires a local IP address in "local"`, d.Key)
	}
	family := 4
	if runsOverIPv6(mode) {
		family = 6
	}
	for _, address := range []*pyyaml.Node{d.get("local"), d.get("remote")} {
		if address != nil && familyOf(address.Read) != family {
			t.refuse(address.At, "tunnel mode %s runs over IPv%d: use an address of that family, or change the mode", mode, family)
		}
	}
}

func (t *topology) checkTunnelKey(mode string, key *pyyaml.Node) {
	switch {
	case key == nil || key.Kind == pyyaml.IsMapping:
	case !isNumber(key.Read) && !isIPv4(key.Read) && key.Read != "":
		t.refuse(key.At, "a tunnel key must be a number or a dotted quad, like an IPv4 address")
	case !takesKeys(mode):
		t.warnOfOlder(key.At, "tunnel mode %s does not support keys", mode)
	}
}

func (t *topology) checkVXLAN(d *device) {
	t.need(d, "id", "100")
	if id := d.get("id"); id != nil && (number(id.Read) == 0 || number(id.Read) >= 1<<24) {
		t.refuse(id.At, "a VXLAN ID must be a number from 1 to 16777215")
	}
	if label := d.get("flow-label"); label != nil && isNumber(label.Read) && number(label.Read) >= 1<<20 {
		t.refuse(label.At, "flow-label must be a number from 0 to 1048575")
	}
	t.checkOneFamily(d.get("local"), d.get("remote"))
}

func (t *topology) checkWireGuard(d *device) {
	private := cmp.Or(d.get("keys"), d.get("key"))
	if pyyaml.KindOf(private) == pyyaml.IsMapping {
		private = pyyaml.Child(private, "private")
	}
	if private == nil {
		t.warnOfOlder(d.At, "%.60s requires a private key (key: …)", d.Key)
	}
	t.checkKeyOrFile(d, private)
	if len(pyyaml.Items(d.get("peers"))) == 0 {
		t.warnOfOlder(d.At, "%.60s requires at least one peer", d.Key)
	}
	for _, peer := range pyyaml.Items(d.get("peers")) {
		public := pyyaml.Child(pyyaml.Child(peer, "keys"), "public")
		if public == nil {
			t.refuse(peer.At, "a WireGuard peer requires a public key: add keys: {public: …}")
		} else if !isWireGuardKey(public.Read) {
			t.refuseKey(public, "the public key must be the 44-character output of wg pubkey")
		}
		t.checkKeyOrFile(d, pyyaml.Child(pyyaml.Child(peer, "keys"), "shared"))
		if len(pyyaml.Items(pyyaml.Child(peer, "allowed-ips"))) == 0 {
			t.warnOfOlder(peer.At, "a WireGuard peer requires allowed-ips")
		}
	}
}

func (t *topology) checkKeyOrFile(d *device, key *pyyaml.Node) {
	switch {
	case key == nil || isWireGuardKey(key.Read):
	case !strings.HasPrefix(key.Read, "/"):
		t.refuseKey(key, "this key must be the 44-character output of wg genkey, or an absolute file path")
	case d.renderer == networkManager:
		t.warnOfOlder(key.At, "NetworkManager requires an inline key, not a file path")
	}
}

// refuseKey only warns of a key that has the right length, since netplan passes over foreign characters in some.
func (t *topology) refuseKey(key *pyyaml.Node, text string) {
	if len(key.Read) == 44 && strings.HasSuffix(key.Read, "=") {
		t.warn(key.At, "%s", text)
		return
	}
	t.refuse(key.At, "%s", text)
}
