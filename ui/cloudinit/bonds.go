package cloudinit

import (
	"strings"

	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

// Bond is a bond of a network configuration.
type Bond struct {
	Name string
	Mode string
	// MACs lists the bond members that the configuration matches by MAC. Names such as eno1 are assigned by the
	// installed OS, so they cannot be mapped to NICs yet.
	MACs []string
}

// Bonds reads the bonds of a network configuration of version 1 or 2. One that cannot be read has none.
func Bonds(text string) (bonds []Bond) {
	root, _ := pyyaml.Parse(text) // CheckNetwork reports the error
	if inner := pyyaml.Child(root, "network"); inner != nil {
		root = inner
	}
	macs := map[string]string{}
	for _, item := range pyyaml.Items(pyyaml.Child(root, "config")) {
		macs[pyyaml.Scalar(pyyaml.Child(item, "name"))] = pyyaml.Scalar(pyyaml.Child(item, "mac_address"))
	}
	for _, device := range pyyaml.Entries(pyyaml.Child(root, "ethernets")) {
		macs[device.Key] = pyyaml.Scalar(pyyaml.Child(pyyaml.Child(device.Value, "match"), "macaddress"))
	}
	add := func(name, mode string, cards *pyyaml.Node) {
		b := Bond{Name: name, Mode: mode}
		for _, card := range pyyaml.Items(cards) {
			if mac := macs[pyyaml.Scalar(card)]; mac != "" {
				b.MACs = append(b.MACs, strings.ToLower(mac))
			}
		}
		bonds = append(bonds, b)
	}
	for _, item := range pyyaml.Items(pyyaml.Child(root, "config")) {
		if pyyaml.Scalar(pyyaml.Child(item, "type")) == "bond" {
			add(pyyaml.Scalar(pyyaml.Child(item, "name")), pyyaml.Scalar(pyyaml.Child(pyyaml.Child(item, "params"), "bond-mode")), pyyaml.Child(item, "bond_interfaces"))
		}
	}
	for _, device := range pyyaml.Entries(pyyaml.Child(root, "bonds")) {
		add(device.Key, pyyaml.Scalar(pyyaml.Child(pyyaml.Child(device.Value, "parameters"), "mode")), pyyaml.Child(device.Value, "interfaces"))
	}
	return bonds
}
