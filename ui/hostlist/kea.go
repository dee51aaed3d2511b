package hostlist

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
)

// keaConfig is the part of a Dhcp4 section that decides the options of a reservation.
type keaConfig struct {
	*reader
	global  *scope
	subnets map[netip.Prefix]*scope
	pools   map[*scope][]keaPool // by subnet
	classes map[string]*scope
	codes   map[string]string // of the options that the file defines
}

type keaPool struct {
	*scope
	addressRange
}

// addressRange is a prefix, or else the addresses from first to last.
type addressRange struct {
	prefix      netip.Prefix
	first, last netip.Addr
}

// parseRange takes a prefix or two addresses. Anything else makes an empty range.
func parseRange(first, last string) (a addressRange) {
	a.prefix, _ = netip.ParsePrefix(trim(first))
	a.first, _ = netip.ParseAddr(trim(first))
	a.last, _ = netip.ParseAddr(trim(last))
	return a
}

func (a addressRange) contains(ip netip.Addr) bool {
	return a.prefix.Contains(ip) || (a.first.IsValid() && !ip.Less(a.first) && !a.last.Less(ip))
}

// keaFields are the parameters that become part of a response.
var keaFields = map[string]string{
	"valid-lifetime": "lease_time", "renew-timer": "option.58", "rebind-timer": "option.59",
	"next-server": "next_server", "boot-file-name": "boot_file", "server-hostname": "server-name",
}

const keaSuffix = "ddns-qualifying-suffix"

// readKea reads the global reservations of a Dhcp4 section and those of its subnets.
func (r *reader) readKea(dhcp4 node) {
	r.Format = "kea"
	if dhcp4.get("hosts-database").isMap || len(dhcp4.get("hosts-databases").children) > 0 {
		r.warn("reservations in Kea's hosts database are not imported, because they are not in this file")
	}
	for _, hook := range dhcp4.get("hooks-libraries").children {
		for _, o := range hook.get("parameters").get("options").children { // flex_option
			r.gaps.addCondition(o.line, optionKey(cmp.Or(o.get("code").text, o.get("name").text)))
		}
	}
	k := &keaConfig{reader: r, subnets: map[netip.Prefix]*scope{}, pools: map[*scope][]keaPool{},
		classes: map[string]*scope{}, codes: map[string]string{}}
	for _, def := range dhcp4.get("option-def").children {
		k.codes[def.get("name").text] = def.get("code").text
	}
	for _, class := range dhcp4.get("client-classes").children {
		k.readClass(class)
	}
	k.global = k.scopeOf(dhcp4, nil)
	if suffix := dhcp4.get("dhcp-ddns").get("qualifying-suffix").text; suffix != "" { // before Kea 1.8
		k.global.parameters[keaSuffix] = cmp.Or(k.global.parameters[keaSuffix], suffix)
	}
	k.readBlock(dhcp4, k.global)
}

// readKeaReservation reads a reservation that was cut out of its file.
func (r *reader) readKeaReservation(host node) {
	r.Format = "kea"
	k := &keaConfig{reader: r, global: newScope(nil)}
	k.readReservation(host, k.global)
}

func (k *keaConfig) readClass(class node) {
	s := k.scopeOf(class, nil)
	k.classes[class.get("name").text] = s
	isVendorClass := strings.HasPrefix(class.get("name").text, "VENDOR_CLASS_")
	if isVendorClass || class.get("test").text != "" || class.get("template-test").text != "" {
		for key := range s.options {
			k.gaps.addCondition(class.line, key)
		}
	}
}

func (k *keaConfig) readBlock(block node, s *scope) {
	if prefix, err := netip.ParsePrefix(block.get("subnet").text); err == nil {
		s.subnet = prefix.Masked()
		k.subnets[s.subnet] = s
	}
	for _, pool := range block.get("pools").children {
		first, last, _ := strings.Cut(pool.get("pool").text, "-")
		k.pools[s] = append(k.pools[s], keaPool{k.scopeOf(pool, nil), parseRange(first, last)})
	}
	for _, inner := range slices.Concat(block.get("shared-networks").children, block.get("subnet4").children) {
		k.readBlock(inner, k.scopeOf(inner, s))
	}
	for _, host := range block.get("reservations").children {
		k.readReservation(host, s)
	}
}

func (k *keaConfig) readReservation(host node, parent *scope) {
	mac, address := strings.TrimPrefix(host.get("hw-address").text, "0x"), host.get("ip-address").text
	if mac == "" {
		k.refuse(host.line, "hw-address", "the reservation has no MAC address; add hw-address")
		return
	}
	ip, _ := netip.ParseAddr(address) // a bad address refuses the row below
	network := parent
	if !parent.subnet.Contains(ip) {
		network = cmp.Or(longestMatch(k.subnets, ip), parent)
	}
	all := k.scopesOf(host, network, ip)
	res := k.reservationIn(network, all)
	if res.HasSubnet {
		res.Options.setDefault("lease_time", "7200")
	}
	name := host.get("hostname").text
	if name != "" {
		res.Options["hostname"] = keaHostname(name, optionValue("domain", all.parameter(keaSuffix)))
	}
	cells := []cell{{"hostname", name}, {"hw-address", mac}, {"ip-address", address}}
	k.addReservation(host.line, append(cells, res.recordCells(ip)...), res)
}

// scopesOf has Kea's order of precedence: reservation, pool, subnet, shared network, classes, global.
func (k *keaConfig) scopesOf(host node, network *scope, ip netip.Addr) scopes {
	all := scopes{k.scopeOf(host, nil)}
	if !k.step(len(k.pools[network])) {
		return all
	}
	for _, pool := range k.pools[network] {
		if pool.contains(ip) {
			all = append(all, pool.scope)
		}
	}
	around := network.chain()
	all = append(all, around[:len(around)-1]...)
	for _, name := range slices.Concat([]node{{text: "ALL"}}, host.get("client-classes").children, []node{{text: "KNOWN"}}) {
		if class := k.classes[name.text]; class != nil {
			all = append(all, class)
		}
	}
	return append(all, k.global)
}

// keaHostname is a reserved name as Kea sends it: qualified, and in lower case.
func keaHostname(name, suffix string) string {
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	suffix = strings.ToLower(strings.Trim(suffix, "."))
	if suffix == "" || strings.HasSuffix(name, "."+suffix) {
		return name
	}
	return name + "." + suffix
}

func (k *keaConfig) scopeOf(block node, parent *scope) *scope {
	s := newScope(parent)
	for _, c := range block.children {
		switch {
		case c.key == keaSuffix:
			s.parameters[c.key] = c.text
		case keaFields[c.key] != "" && c.text != "" && c.text != "0.0.0.0":
			s.options[keaFields[c.key]] = optionValue("", c.text)
		}
	}
	for _, o := range block.get("option-data").children {
		name, data := o.get("name").text, o.get("data").text
		key := optionKey(cmp.Or(o.get("code").text, k.codes[name], name))
		if space := o.get("space").text; space != "" && space != "dhcp4" {
			key = optionKey(space + "." + cmp.Or(name, o.get("code").text))
		}
		switch {
		case len(o.get("client-classes").children) > 0:
			k.gaps.addCondition(o.line, key)
		case o.get("never-send").text == "true":
			s.options[key] = ""
		case data == "": // it only sets flags, or holds the options of another space
		case o.get("csv-format").text == "false":
			s.options[key] = optionValue(key, strings.Trim(fromHex(key, data), "'"))
		default:
			s.options[key] = optionValue(key, data)
		}
	}
	return s
}
