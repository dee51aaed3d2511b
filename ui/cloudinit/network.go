package cloudinit

import (
	"errors"
	"net/netip"
	"strings"
)

// CheckNetwork refuses a configuration that would leave a machine without a network, and warns of one
// that might. It accepts cloud-init's versions 1 and 2, and netplan files.
func CheckNetwork(text string) (warnings []string, err error) {
	return unlessTooLarge(checkNetwork(text, verdict{}))
}

// Placeholder begins the text that stands for a variable while its value is not known.
const Placeholder = "lpmos-value-"

// CheckNetworkTemplate is CheckNetwork for a file with placeholders. It checks the keys, and the values without a
// placeholder. How the devices fit together may depend on the variables, and is not checked.
func CheckNetworkTemplate(text string) (warnings []string, err error) {
	return unlessTooLarge(checkNetwork(text, verdict{isTemplate: true}))
}

func (v *verdict) isPlaceholder(n *node) bool {
	return v.isTemplate && strings.Contains(scalar(n), Placeholder)
}

func unlessTooLarge(warnings []string, err error) ([]string, error) {
	if errors.Is(err, errTooMany) {
		return append(warnings, notChecked+err.Error()), nil
	}
	return warnings, err
}

func checkNetwork(text string, v verdict) (warnings []string, err error) {
	if strings.HasPrefix(text, "```") {
		return nil, errFence
	}
	root, err := parse(text)
	if err != nil {
		return nil, err
	}
	if inner, ok := find(entries(root), "network"); ok {
		for _, e := range entries(root) {
			if e.key != "network" && netplanFile.keys[e.key] != nil {
				v.warn(e.at, "cloud-init ignores %s outside the network key: indent it under network", e.key)
			}
		}
		root = inner
	}
	version := child(root, "version")
	switch {
	case kindOf(root) == isNothing || scalar(child(root, "config")) == "disabled":
	case root.kind != isMapping:
		v.refuse(root.at, "the network config must be a mapping, such as version: 2, but it is %s", describe(root))
	case version == nil:
		v.warn(root.at, "version is missing, so cloud-init ignores the file: add version: 2 (or 1)")
	case version.tag == "str" && (version.text == "1" || version.text == "2"):
		v.refuse(version.at, "the version must be a number: remove the quotes")
	case version.read == "1":
		v.checkVersion1(child(root, "config"))
	case version.read == "2":
		v.checkNetplan(root)
	default:
		v.refuse(version.at, "the version must be 1 or 2, not %.40q", scalar(version))
	}
	return v.result()
}

// needed are the keys without which cloud-init leaves out a part of version 1.
var needed = map[string][]string{
	"physical": {"name"}, "loopback": {"name"}, "infiniband": {"name"},
	"bond": {"name", "bond_interfaces", "params"}, "bridge": {"name", "bridge_interfaces"}, "vlan": {"name", "vlan_link", "vlan_id"},
	"nameserver": {"address"}, "route": {"destination"},
}

func (v *verdict) checkVersion1(config *node) {
	if kindOf(config) != isList {
		v.refuse(positionOf(config), "version 1 requires a list of interfaces, such as config: [{type: physical, name: eno1}], but this is %s", describe(config))
	}
	for _, item := range items(config) {
		name := scalar(child(item, "type"))
		keys, ok := needed[name]
		if !ok {
			v.refuse(item.at, "invalid type %.40q: use physical, bond, bridge, vlan, nameserver, route, loopback or infiniband", name)
		}
		if mac := child(item, "mac_address"); mac != nil && mac.tag == "int" {
			v.refuse(mac.at, "%s", misread(mac))
		}
		subnets := child(item, "subnets")
		if len(entries(subnets)) > 0 || kindOf(subnets) == isText {
			v.refuse(subnets.at, "subnets must be a list, such as [{type: dhcp}], but this is %s", describe(subnets))
		}
		for _, subnet := range items(subnets) {
			v.checkMaskedAddress(child(subnet, "address"))
			v.checkMaskedAddress(child(subnet, "gateway"))
		}
		for _, key := range keys {
			if child(item, key) == nil {
				v.refuse(item.at, "an entry of type %s requires %s", name, key)
			}
		}
	}
}

// checkMaskedAddress refuses a plain value that is not an IP address. A prefix length or a netmask may follow.
func (v *verdict) checkMaskedAddress(value *node) {
	text := scalar(value)
	host, mask, masked := strings.Cut(text, "/")
	_, err := netip.ParseAddr(host)
	if masked && !isIP(mask) {
		_, err = netip.ParsePrefix(text)
	}
	if text != "" && err != nil && !v.isPlaceholder(value) {
		v.refuse(value.at, "%.60q is not an IP address", text)
	}
}
