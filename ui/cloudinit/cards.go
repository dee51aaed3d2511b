package cloudinit

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

// Needs is what a network configuration expects of a machine. It is read once, for any number of them.
type Needs struct {
	cards []card
	// open is set if the configuration may also apply to cards that it does not name.
	open bool
	// Address is a fixed address that every machine would get, or "".
	Address string
}

type card struct {
	line      int
	name, mac string
}

// NeedsOf reads a network configuration. One that cannot be read needs nothing.
func NeedsOf(text string) (n Needs) {
	root, _ := pyyaml.Parse(text) // CheckNetwork reports the error
	if inner := pyyaml.Child(root, "network"); inner != nil {
		root = inner
	}
	for _, item := range pyyaml.Items(pyyaml.Child(root, "config")) {
		if pyyaml.Scalar(pyyaml.Child(item, "type")) == "physical" {
			n.cards = append(n.cards, card{item.At.Line, pyyaml.Scalar(pyyaml.Child(item, "name")), pyyaml.Scalar(pyyaml.Child(item, "mac_address"))})
		}
		for _, subnet := range pyyaml.Items(pyyaml.Child(item, "subnets")) {
			n.addAddress(pyyaml.Scalar(pyyaml.Child(subnet, "address")))
		}
	}
	for _, kind := range devices {
		for _, device := range pyyaml.Entries(pyyaml.Child(root, kind)) {
			for _, address := range pyyaml.Items(pyyaml.Child(device.Value, "addresses")) {
				n.addAddress(pyyaml.Scalar(address))
			}
			if kind == "ethernets" && device.Key != "lo" && device.Key != "renderer" {
				n.addEthernet(device)
			}
		}
	}
	return n
}

func (n *Needs) addAddress(address string) {
	if n.Address == "" && !strings.Contains(address, Placeholder) {
		n.Address = address
	}
}

func (n *Needs) addEthernet(device pyyaml.Entry) {
	c := card{line: device.At.Line, name: device.Key}
	if match := pyyaml.Child(device.Value, "match"); match != nil {
		c.name, c.mac = pyyaml.Scalar(pyyaml.Child(match, "name")), pyyaml.Scalar(pyyaml.Child(match, "macaddress"))
	}
	isPattern := c.mac == "" && (c.name == "" || strings.ContainsAny(c.name, "*?["))
	if isPattern || isOn(read(pyyaml.Child(device.Value, "optional"))) {
		n.open = true
		return
	}
	n.cards = append(n.cards, c)
}

// Check compares the needs with the MACs of a machine's cards. It warns if some cards are missing, and
// refuses if all are. Names such as eno1 are given by the installed system, so they can only be counted.
func (n Needs) Check(macs []string) (warnings []string, err error) {
	missing := slices.DeleteFunc(slices.Clone(n.cards), func(c card) bool {
		if c.mac != "" {
			return slices.Contains(macs, strings.ToLower(c.mac))
		}
		number, kernels := strings.CutPrefix(c.name, "eth")
		i, _ := strconv.Atoi(number)
		return !kernels || i < len(macs)
	})
	has := fmt.Sprintf("%d (%s)", len(macs), strings.Join(macs, ", "))
	switch {
	case len(missing) > 0:
		text := fmt.Sprintf("line %d: the machine has no NIC %.40q; it has %s", missing[0].line, cmp.Or(missing[0].mac, missing[0].name), has)
		if len(missing) == len(n.cards) && !n.open {
			return nil, errors.New(text + "; use one of these NICs, or set optional: true on the missing NIC")
		}
		return []string{text}, nil
	case len(n.cards) > len(macs):
		return []string{fmt.Sprintf("line %d: the file configures %d NICs, but the machine has %s", n.cards[len(macs)].line, len(n.cards), has)}, nil
	}
	return nil, nil
}
