package cloudinit

import (
	"cmp"
	"errors"
	"net/netip"
	"strings"

	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

// CheckNetwork refuses a configuration that would leave a machine without a network, and warns of one
// that might. It accepts cloud-init's versions 1 and 2, and netplan files.
func CheckNetwork(text string) (warnings []string, err error) {
	return unlessTooLarge(checkNetwork(text, &verdict{}))
}

// Placeholder begins the text that stands for a variable while its value is not known.
const Placeholder = "lpmos-value-"

// CheckNetworkTemplate is CheckNetwork for a file with placeholders. It checks the keys, and the values without a
// placeholder. How the devices fit together may depend on the variables, and is not checked.
func CheckNetworkTemplate(text string) (warnings []string, err error) {
	return unlessTooLarge(checkNetwork(text, &verdict{isTemplate: true}))
}

func (v *verdict) isPlaceholder(n *pyyaml.Node) bool {
	return v.isTemplate && strings.Contains(pyyaml.Scalar(n), Placeholder)
}

func unlessTooLarge(warnings []string, err error) ([]string, error) {
	if errors.Is(err, pyyaml.ErrTooMany) {
		return append(warnings, notChecked+err.Error()), nil
	}
	return warnings, err
}

// DiscardedNetwork returns the first warning of a setting in a network file that is certain to be lost, or "". It does
// not quote the file. usesNetplan says that the image is known to apply the file with netplan.
func DiscardedNetwork(text string, usesNetplan bool) string {
	v := &verdict{}
	_, _ = checkNetwork(text, v) // CheckNetwork reports the rest
	if usesNetplan {
		return cmp.Or(v.lost, v.lostWithNetworkd)
	}
	return v.lost
}

func checkNetwork(text string, v *verdict) (warnings []string, err error) {
	if strings.HasPrefix(text, "```") {
		return nil, errFence
	}
	root, err := pyyaml.Parse(text)
	if err != nil {
		return nil, err
	}
	for _, r := range allLostRepeats(root) {
		v.discard(r.Later.At, "duplicate key: cloud-init ignores the value on line %d, so merge the two entries", r.Earlier.At.Line)
	}
	if inner, ok := pyyaml.Find(pyyaml.Entries(root), "network"); ok {
		for _, e := range pyyaml.Entries(root) {
			v.checkOutsideNetwork(e, inner)
		}
		root = inner
	}
	version := pyyaml.Child(root, "version")
	switch {
	case pyyaml.KindOf(root) == pyyaml.IsNothing || pyyaml.Scalar(pyyaml.Child(root, "config")) == "disabled":
	case root.Kind != pyyaml.IsMapping:
		v.refuse(root.At, "the network config must be a mapping, such as version: 2, but it is %s", pyyaml.Describe(root))
	case version == nil:
		v.discard(root.At, "version is missing, so cloud-init ignores the file: add version: 2 (or 1)")
	case version.Tag == "str" && (version.Text == "1" || version.Text == "2"):
		v.refuse(version.At, "the version must be a number: remove the quotes")
	case version.Read == "1":
		v.checkVersion1(pyyaml.Child(root, "config"))
	case version.Read == "2":
		v.checkNetplan(root)
	default:
		v.refuse(version.At, "the version must be 1 or 2, not %.40q", pyyaml.Scalar(version))
	}
	return v.result()
}

// checkOutsideNetwork checks a top-level key of a file that has its settings under the key network.
func (v *verdict) checkOutsideNetwork(e pyyaml.Entry, network *pyyaml.Node) {
	const text = "cloud-init ignores %s outside the network key: indent it under network"
	switch {
	case e.Key == "network" || netplanFile.keys[e.Key] == nil:
	case e.Value.HasAnchor || !losesSection(e.Value, pyyaml.Child(network, e.Key)):
		v.warn(e.At, text, e.Key)
	default:
		v.discard(e.At, text, e.Key)
	}
}

func (v *verdict) checkNameLength(at pyyaml.Position, name string) {
	if len(name) > longestInterfaceName && !strings.Contains(name, Placeholder) {
		v.discard(at, "Linux limits interface names to %d characters, so this interface will not be created: shorten the name",
			longestInterfaceName)
	}
}

// needed are the keys without which cloud-init leaves out a part of version 1.
var needed = map[string][]string{
	"physical": {"name"}, "loopback": {"name"}, "infiniband": {"name"},
	"bond": {"name", "bond_interfaces", "params"}, "bridge": {"name", "bridge_interfaces"}, "vlan": {"name", "vlan_link", "vlan_id"},
	"nameserver": {"address"}, "route": {"destination"},
}

func (v *verdict) checkVersion1(config *pyyaml.Node) {
	if pyyaml.KindOf(config) != pyyaml.IsList {
		v.refuse(pyyaml.PositionOf(config), "version 1 requires a list of interfaces, such as config: [{type: physical, name: eno1}], but this is %s", pyyaml.Describe(config))
	}
	for _, item := range pyyaml.Items(config) {
		name := pyyaml.Scalar(pyyaml.Child(item, "type"))
		keys, ok := needed[name]
		if !ok {
			v.refuse(item.At, "invalid type %.40q: use physical, bond, bridge, vlan, nameserver, route, loopback or infiniband", name)
		}
		if mac := pyyaml.Child(item, "mac_address"); mac != nil && mac.Tag == "int" {
			v.refuse(mac.At, "%s", misread(mac))
		}
		if name == "bond" || name == "bridge" || name == "vlan" {
			v.checkNameLength(item.At, pyyaml.Scalar(pyyaml.Child(item, "name")))
		}
		subnets := pyyaml.Child(item, "subnets")
		if len(pyyaml.Entries(subnets)) > 0 || pyyaml.KindOf(subnets) == pyyaml.IsText {
			v.refuse(subnets.At, "subnets must be a list, such as [{type: dhcp}], but this is %s", pyyaml.Describe(subnets))
		}
		for _, subnet := range pyyaml.Items(subnets) {
			v.checkMaskedAddress(pyyaml.Child(subnet, "address"))
			v.checkMaskedAddress(pyyaml.Child(subnet, "gateway"))
		}
		for _, key := range keys {
			if pyyaml.Child(item, key) == nil {
				v.refuse(item.At, "an entry of type %s requires %s", name, key)
			}
		}
	}
}

// checkMaskedAddress refuses a plain value that is not an IP address. A prefix length or a netmask may follow.
func (v *verdict) checkMaskedAddress(value *pyyaml.Node) {
	text := pyyaml.Scalar(value)
	host, mask, masked := strings.Cut(text, "/")
	_, err := netip.ParseAddr(host)
	if masked && !isIP(mask) {
		_, err = netip.ParsePrefix(text)
	}
	if text != "" && err != nil && !v.isPlaceholder(value) {
		v.refuse(value.At, "%.60q is not an IP address", text)
	}
}
