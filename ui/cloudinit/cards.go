package cloudinit

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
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
	root, _ := parse(text) // CheckNetwork reports the error
	if inner := child(root, "network"); inner != nil {
		root = inner
	}
	for _, item := range items(child(root, "config")) {
		if scalar(child(item, "type")) == "physical" {
			n.cards = append(n.cards, card{item.at.line, scalar(child(item, "name")), scalar(child(item, "mac_address"))})
		}
		for _, subnet := range items(child(item, "subnets")) {
			n.addAddress(scalar(child(subnet, "address")))
		}
	}
	for _, kind := range devices {
		for _, device := range entries(child(root, kind)) {
			for _, address := range items(child(device.value, "addresses")) {
				n.addAddress(scalar(address))
			}
			if kind == "ethernets" && device.key != "lo" && device.key != "renderer" {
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

func (n *Needs) addEthernet(device entry) {
	c := card{line: device.at.line, name: device.key}
	if match := child(device.value, "match"); match != nil {
		c.name, c.mac = scalar(child(match, "name")), scalar(child(match, "macaddress"))
	}
	isPattern := c.mac == "" && (c.name == "" || strings.ContainsAny(c.name, "*?["))
	if isPattern || isOn(read(child(device.value, "optional"))) {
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
