package cloudinit

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

// What a renderer cannot do is mostly only a warning: the image may choose another one, and each release of
// netplan can do more.

const networkManager = "NetworkManager"

func (t *topology) checkRenderer(d *device) {
	if d.renderer == networkManager {
		t.checkForNetworkManager(d)
		return
	}
	t.checkForNetworkd(d)
	for _, point := range pyyaml.Entries(d.get("access-points")) {
		if mode := pyyaml.Child(point.Value, "mode"); read(mode) == "ap" {
			t.needsManager(mode.At, "mode: ap")
		}
		auth := pyyaml.Child(point.Value, "auth")
		t.checkPassphrase(pyyaml.Child(point.Value, "password"))
		if read(pyyaml.Child(auth, "key-management")) == "psk" {
			t.checkPassphrase(pyyaml.Child(auth, "password"))
		}
	}
	if read(d.get("auth", "key-management")) == "psk" {
		t.checkPassphrase(d.get("auth", "password"))
	}
}

func (t *topology) needsManager(at pyyaml.Position, what string) {
	t.warn(at, "%s requires renderer: NetworkManager; with networkd, netplan rejects the whole file", what)
}

func (t *topology) checkForNetworkd(d *device) {
	switch {
	case d.section == "modems":
		t.needsManager(d.At, "a modem")
	case d.section == "wifis" && d.get("match") != nil:
		t.needsManager(d.get("match").At, "match on a Wi-Fi interface")
	case read(d.get("mode")) == "isatap":
		t.needsManager(d.get("mode").At, "mode: isatap")
	}
	for _, waker := range pyyaml.Items(d.get("wakeonwlan")) {
		if strings.EqualFold(waker.Read, "tcp") {
			t.needsManager(waker.At, "wakeonwlan: [tcp]")
		}
	}
	if generation := d.get("ipv6-address-generation"); read(generation) == "stable-privacy" {
		t.warnOfOlder(generation.At, "stable-privacy requires renderer: NetworkManager")
	}
	if !isOn(read(d.get("dhcp4"))) || !isOn(read(d.get("dhcp6"))) {
		return
	}
	four, six := d.get("dhcp4-overrides"), d.get("dhcp6-overrides")
	for _, e := range slices.Concat(pyyaml.Entries(four), pyyaml.Entries(six)) {
		if dhcpOverrides.holds(e.Key) && override(four, e.Key) != override(six, e.Key) {
			t.discardWithNetworkd(e.At, "%s must have the same value in dhcp4-overrides and dhcp6-overrides; otherwise netplan with networkd rejects the whole file", e.Key)
		}
	}
}

// override is the value that a setting of DHCP has, in a form that can be compared.
func override(overrides *pyyaml.Node, key string) string {
	value := read(pyyaml.Child(overrides, key))
	if dhcpOverrides.keys[key] == aSwitch && !isOff(value) {
		return "true"
	}
	return value
}

var isRawPassphrase = matches(`^[[:xdigit:]]{64}$`)

func (t *topology) checkPassphrase(password *pyyaml.Node) {
	if password == nil || isRawPassphrase(password.Read) {
		return
	}
	if len(password.Read) < 8 || len(password.Read) > 63 {
		t.warn(password.At, "a Wi-Fi password must have 8 to 63 characters; otherwise netplan with networkd rejects the whole file")
	}
}

func (t *topology) checkForNetworkManager(d *device) {
	unsupported := func(n *pyyaml.Node, what string) {
		if n != nil {
			t.warnOfOlder(n.At, "the NetworkManager renderer does not support %s", what)
		}
	}
	for _, key := range []string{"ipv6-mtu", "checksums", "extensions", "flow-label", "do-not-fragment"} {
		unsupported(d.get(key), key)
	}
	if read(d.get("activation-mode")) == "off" {
		unsupported(d.get("activation-mode"), "this activation-mode")
	}
	if d.get("set-name") == nil {
		unsupported(d.get("match", "driver"), "matching by driver without set-name")
	}
	if mode := read(d.get("mode")); !among("gre ip6gre wireguard")(mode) {
		unsupported(cmp.Or(d.get("key"), d.get("keys")), "keys in this tunnel mode")
	}
	if mode := d.get("mode"); strings.HasSuffix(read(mode), "gretap") {
		unsupported(mode, "this tunnel mode")
	}
	for _, address := range pyyaml.Items(d.get("addresses")) {
		if address.Kind == pyyaml.IsMapping {
			unsupported(address, "address options")
		}
	}
	for _, r := range pyyaml.Items(d.get("routes")) {
		if kind := pyyaml.Child(r, "type"); !strings.EqualFold(read(kind), "unicast") {
			unsupported(kind, "this route type")
		}
	}
}
