package hostlist

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
)

// readKea reads the global reservations of a Dhcp4 section and those of its subnets.
func (r *reader) readKea(dhcp4 node) {
	r.Format = "kea"
	if dhcp4.get("hosts-database").isMap || len(dhcp4.get("hosts-databases").children) > 0 {
		r.warn("reservations in Kea's hosts database are not in this file")
	}
	r.readKeaBlock(dhcp4, nil, subnets{})
}

func (r *reader) readKeaBlock(block node, parent *scope, all subnets) {
	s := keaScope(block, parent)
	if prefix, err := netip.ParsePrefix(block.get("subnet").text); err == nil {
		all[prefix.Masked()] = s
	}
	for _, inner := range slices.Concat(block.get("shared-networks").children, block.get("subnet4").children) {
		r.readKeaBlock(inner, s, all)
	}
	for _, host := range block.get("reservations").children {
		r.readReservation(host, s, all)
	}
}

func (r *reader) readReservation(host node, parent *scope, all subnets) {
	r.Format = "kea"
	mac, address := strings.TrimPrefix(host.get("hw-address").text, "0x"), host.get("ip-address").text
	if mac == "" {
		r.refuse(host.line, "hw-address", "the reservation does not name a MAC; add its hw-address")
		return
	}
	cells := []cell{{"hostname", host.get("hostname").text}, {"hw-address", mac}, {"ip-address", address}}
	r.add(host.line, append(cells, all.inherited(keaScope(host, parent), address)...))
}

func keaScope(block node, parent *scope) *scope {
	s := newScope(parent)
	names := map[string]string{"3": "routers", "6": "domain-name-servers"}
	for _, o := range block.get("option-data").children {
		if cmp.Or(o.get("space").text, "dhcp4") == "dhcp4" {
			s.options[cmp.Or(o.get("name").text, names[o.get("code").text])] = o.get("data").text
		}
	}
	return s
}
