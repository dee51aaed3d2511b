package cloudinit

import (
	"cmp"
	"strings"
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
	for _, key := range []*node{d.get("key"), d.get("keys")} {
		for _, half := range []*node{key, child(key, "input"), child(key, "output")} {
			t.checkTunnelKey(mode, half)
		}
	}
	if ttl := d.get("ttl"); ttl != nil && isNumber(ttl.read) && number(ttl.read) > 255 {
		t.refuse(ttl.at, "ttl must be a number from 1 to 255")
	}
	if ports := d.get("port-range"); ports != nil && len(ports.items) != 2 {
		t.refuse(ports.at, "port-range must be the first and the last port, such as [4000, 4100]")
	}
	if mode == "vxlan" {
		t.checkVXLAN(d)
		return
	}
	t.need(d, "remote", "192.0.2.1")
	if d.get("local") == nil {
		t.warnOfOlder(d.at, `tunnel %.60s requires a local IP address in "local"`, d.key)
	}
	family := 4
	if runsOverIPv6(mode) {
		family = 6
	}
	for _, address := range []*node{d.get("local"), d.get("remote")} {
		if address != nil && familyOf(address.read) != family {
			t.refuse(address.at, "tunnel mode %s runs over IPv%d: use an address of that family, or change the mode", mode, family)
		}
	}
}

func (t *topology) checkTunnelKey(mode string, key *node) {
	switch {
	case key == nil || key.kind == isMapping:
	case !isNumber(key.read) && !isIPv4(key.read) && key.read != "":
		t.refuse(key.at, "a tunnel key must be a number or a dotted quad, like an IPv4 address")
	case !takesKeys(mode):
		t.warnOfOlder(key.at, "tunnel mode %s does not support keys", mode)
	}
}

func (t *topology) checkVXLAN(d *device) {
	t.need(d, "id", "100")
	if id := d.get("id"); id != nil && (number(id.read) == 0 || number(id.read) >= 1<<24) {
		t.refuse(id.at, "a VXLAN ID must be a number from 1 to 16777215")
	}
	if label := d.get("flow-label"); label != nil && isNumber(label.read) && number(label.read) >= 1<<20 {
		t.refuse(label.at, "flow-label must be a number from 0 to 1048575")
	}
	t.checkOneFamily(d.get("local"), d.get("remote"))
}

func (t *topology) checkWireGuard(d *device) {
	private := cmp.Or(d.get("keys"), d.get("key"))
	if kindOf(private) == isMapping {
		private = child(private, "private")
	}
	if private == nil {
		t.warnOfOlder(d.at, "%.60s requires a private key (key: …)", d.key)
	}
	t.checkKeyOrFile(d, private)
	if len(items(d.get("peers"))) == 0 {
		t.warnOfOlder(d.at, "%.60s requires at least one peer", d.key)
	}
	for _, peer := range items(d.get("peers")) {
		public := child(child(peer, "keys"), "public")
		if public == nil {
			t.refuse(peer.at, "a WireGuard peer requires a public key: add keys: {public: …}")
		} else if !isWireGuardKey(public.read) {
			t.refuseKey(public, "the public key must be the 44-character output of wg pubkey")
		}
		t.checkKeyOrFile(d, child(child(peer, "keys"), "shared"))
		if len(items(child(peer, "allowed-ips"))) == 0 {
			t.warnOfOlder(peer.at, "a WireGuard peer requires allowed-ips")
		}
	}
}

func (t *topology) checkKeyOrFile(d *device, key *node) {
	switch {
	case key == nil || isWireGuardKey(key.read):
	case !strings.HasPrefix(key.read, "/"):
		t.refuseKey(key, "this key must be the 44-character output of wg genkey, or an absolute file path")
	case d.renderer == networkManager:
		t.warnOfOlder(key.at, "NetworkManager requires an inline key, not a file path")
	}
}

// refuseKey only warns of a key that has the right length, since netplan passes over foreign characters in some.
func (t *topology) refuseKey(key *node, text string) {
	if len(key.read) == 44 && strings.HasSuffix(key.read, "=") {
		t.warn(key.at, "%s", text)
		return
	}
	t.refuse(key.at, "%s", text)
}
