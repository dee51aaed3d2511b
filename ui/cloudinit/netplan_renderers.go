package cloudinit

import (
	"cmp"
	"slices"
	"strings"
)

// What a renderer cannot do is only a warning: the image may choose another one, and each release of
// netplan can do more.

const networkManager = "NetworkManager"

func (t *topology) checkRenderer(d *device) {
	if d.renderer == networkManager {
		t.checkForNetworkManager(d)
		return
	}
	t.checkForNetworkd(d)
	for _, point := range entries(d.get("access-points")) {
		if mode := child(point.value, "mode"); read(mode) == "ap" {
			t.needsManager(mode.at, "mode: ap")
		}
		auth := child(point.value, "auth")
		t.checkPassphrase(child(point.value, "password"))
		if read(child(auth, "key-management")) == "psk" {
			t.checkPassphrase(child(auth, "password"))
		}
	}
	if read(d.get("auth", "key-management")) == "psk" {
		t.checkPassphrase(d.get("auth", "password"))
	}
}

func (t *topology) needsManager(at position, what string) {
	t.warn(at, "%s requires renderer: NetworkManager; with networkd, netplan rejects the whole file", what)
}

func (t *topology) checkForNetworkd(d *device) {
	switch {
	case d.section == "modems":
		t.needsManager(d.at, "a modem")
	case d.section == "wifis" && d.get("match") != nil:
		t.needsManager(d.get("match").at, "match on a Wi-Fi interface")
	case read(d.get("mode")) == "isatap":
		t.needsManager(d.get("mode").at, "mode: isatap")
	}
	for _, waker := range items(d.get("wakeonwlan")) {
		if strings.EqualFold(waker.read, "tcp") {
			t.needsManager(waker.at, "wakeonwlan: [tcp]")
		}
	}
	if generation := d.get("ipv6-address-generation"); read(generation) == "stable-privacy" {
		t.warnOfOlder(generation.at, "stable-privacy requires renderer: NetworkManager")
	}
	if !isOn(read(d.get("dhcp4"))) || !isOn(read(d.get("dhcp6"))) {
		return
	}
	four, six := d.get("dhcp4-overrides"), d.get("dhcp6-overrides")
	for _, e := range slices.Concat(entries(four), entries(six)) {
		if dhcpOverrides.holds(e.key) && override(four, e.key) != override(six, e.key) {
			t.warn(e.at, "%s must have the same value in dhcp4-overrides and dhcp6-overrides; otherwise netplan with networkd rejects the whole file", e.key)
		}
	}
}

// override is the value that a setting of DHCP has, in a form that can be compared.
func override(overrides *node, key string) string {
	value := read(child(overrides, key))
	if dhcpOverrides.keys[key] == aSwitch && !isOff(value) {
		return "true"
	}
	return value
}

var isRawPassphrase = matches(`^[[:xdigit:]]{64}$`)

func (t *topology) checkPassphrase(password *node) {
	if password == nil || isRawPassphrase(password.read) {
		return
	}
	if len(password.read) < 8 || len(password.read) > 63 {
		t.warn(password.at, "a Wi-Fi password must have 8 to 63 characters; otherwise netplan with networkd rejects the whole file")
	}
}

func (t *topology) checkForNetworkManager(d *device) {
	unsupported := func(n *node, what string) {
		if n != nil {
			t.warnOfOlder(n.at, "the NetworkManager renderer does not support %s", what)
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
	for _, address := range items(d.get("addresses")) {
		if address.kind == isMapping {
			unsupported(address, "address options")
		}
	}
	for _, r := range items(d.get("routes")) {
		if kind := child(r, "type"); !strings.EqualFold(read(kind), "unicast") {
			unsupported(kind, "this route type")
		}
	}
}
