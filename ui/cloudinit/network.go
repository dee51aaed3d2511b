package cloudinit

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"
)

// CheckNetwork refuses a configuration that would leave a machine without a network, and warns of one
// that might. It accepts cloud-init's versions 1 and 2, and netplan files.
func CheckNetwork(text string) (warnings []string, err error) {
	return orUnchecked(checkNetwork(text))
}

func checkNetwork(text string) (warnings []string, err error) {
	root, err := parse(text)
	if err != nil {
		return nil, err
	}
	top := entries(root)
	if inner, ok := find(top, "network"); ok {
		root, top = inner, entries(inner)
	}
	switch _, k := look(root); k {
	case isNothing:
		return nil, nil
	case isMapping:
	default:
		return nil, faultAt(tokenOf(root), "a network configuration must be a mapping, such as version: 2, but this is a %s", k)
	}
	version, ok := find(top, "version")
	config, listed := find(top, "config")
	switch {
	case listed && scalar(config) == "disabled":
		return nil, nil
	case !ok:
		return []string{"the network configuration has no version: cloud-init ignores it without version: 2 (or 1)"}, nil
	case isQuoted(version):
		return nil, faultAt(tokenOf(version), "cloud-init needs the version as a number, without quotation marks")
	case scalar(version) == "1":
		return nil, checkVersion1(config)
	case scalar(version) == "2":
		return checkVersion2(top)
	}
	return nil, faultAt(tokenOf(version), "a network configuration has version 1 or 2, not %.40q", scalar(version))
}

func isQuoted(n ast.Node) bool {
	text, ok := n.(*ast.StringNode)
	return ok && (text.Token.Type == token.SingleQuoteType || text.Token.Type == token.DoubleQuoteType)
}

// needed are the keys without which cloud-init leaves out a part of version 1.
var needed = map[string][]string{
	"physical": {"name"}, "loopback": {"name"}, "infiniband": {"name"},
	"bond": {"name", "bond_interfaces", "params"}, "bridge": {"name", "bridge_interfaces"}, "vlan": {"name", "vlan_link", "vlan_id"},
	"nameserver": {"address"}, "route": {"destination"},
}

func checkVersion1(config ast.Node) error {
	if _, k := look(config); k != isList && k != isAlias {
		return faultAt(tokenOf(config), "version 1 needs a list of interfaces, such as config: [{type: physical, name: eno1}], but this is a %s", k)
	}
	for _, item := range items(config) {
		if _, k := look(item); k == isAlias {
			continue
		}
		all := entries(item)
		name, _ := find(all, "type")
		keys, ok := needed[scalar(name)]
		if !ok {
			return faultAt(tokenOf(item), "type %.40q is not one of physical, bond, bridge, vlan, nameserver, route, loopback and infiniband", scalar(name))
		}
		for _, subnet := range items(child(item, "subnets")) {
			if err := checkAddresses(child(subnet, "address"), child(subnet, "gateway")); err != nil {
				return err
			}
		}
		for _, key := range keys {
			if !has(all, key) && !has(all, "<<") {
				return faultAt(tokenOf(item), "an entry of type %s needs %s", scalar(name), key)
			}
		}
	}
	return nil
}

// checkAddresses refuses plain values that are not IP addresses. A prefix length or a netmask may follow.
func checkAddresses(values ...ast.Node) error {
	for _, value := range values {
		text := scalar(value)
		host, mask, masked := strings.Cut(text, "/")
		_, err := netip.ParseAddr(host)
		if _, notMask := netip.ParseAddr(mask); masked && notMask != nil {
			_, err = netip.ParsePrefix(text)
		}
		if text != "" && err != nil {
			return faultAt(tokenOf(value), "%.60q is not an IP address", text)
		}
	}
	return nil
}

// devices are the keys of version 2 that hold interfaces by their names.
var devices = []string{"ethernets", "bonds", "bridges", "vlans", "wifis", "tunnels", "vrfs", "modems", "dummy-devices", "virtual-ethernets", "nm-devices"}

func checkVersion2(top []entry) (warnings []string, err error) {
	for _, e := range top {
		switch {
		case slices.Contains(devices, e.key):
			more, err := checkDevices(e)
			if warnings = append(warnings, more...); err != nil {
				return warnings, err
			}
		case !slices.Contains([]string{"version", "renderer", "openvswitch", "<<"}, e.key):
			warnings = append(warnings, fmt.Sprintf("line %d: a network configuration has no key %.60q", e.at.Position.Line, e.key))
		}
	}
	return warnings, nil
}

func checkDevices(kind entry) (warnings []string, err error) {
	if _, k := look(kind.value); k != isMapping && k != isNothing && k != isAlias {
		return nil, faultAt(tokenOf(kind.value), "%s must map names to interfaces, such as eno1: {dhcp4: true}, but this is a %s", kind.key, k)
	}
	for _, device := range entries(kind.value) {
		if _, k := look(device.value); k != isMapping && k != isNothing && k != isAlias {
			return nil, faultAt(device.at, "%s must be a mapping, such as dhcp4: true, but this is a %s", device.key, k)
		}
		settings := entries(device.value)
		addresses, _ := find(settings, "addresses")
		all := append(slices.Clone(items(addresses)), child(device.value, "gateway4"), child(device.value, "gateway6"))
		for _, route := range items(child(device.value, "routes")) {
			all = append(all, child(route, "via"))
		}
		if err := checkAddresses(append(all, items(child(child(device.value, "nameservers"), "addresses"))...)...); err != nil {
			return warnings, err
		}
		for _, a := range items(addresses) {
			if _, err := netip.ParseAddr(scalar(a)); err == nil {
				warnings = append(warnings, fmt.Sprintf("line %d: the address %s needs a prefix length, such as %s/24", tokenOf(a).Position.Line, scalar(a), scalar(a)))
			}
		}
		for _, key := range map[string][]string{"vlans": {"id", "link"}}[kind.key] {
			if !has(settings, key) && !has(settings, "<<") {
				return warnings, faultAt(device.at, "VLAN %s needs %s", device.key, key)
			}
		}
	}
	return warnings, nil
}
