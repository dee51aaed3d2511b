package hostlist

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// A machine gets the MACs of all its NICs but only one address, which belongs to the first MAC. A BMC's NIC supplies
// only the BMC address.

var (
	cardKey = lazyregexp.New(`^((network|net|ethernet|host)?(interface|nic|port|card|adapter)(s|set|list)?|net(work)?(s|ing|config|devices|devs)?|ethernets|(eth|eno|ens|em|nic|lom)\d+|enp\d\w+)$`)
	bmcCard = lazyregexp.New(`(^|[^a-z])` + bmcKinds + `($|[^a-z])`)
	ibCard  = lazyregexp.New(`^(infiniband|ipoib|ib\d*)$`)
	netmask = lazyregexp.New(`^[\d./]+$`)

	// These keys hold a NIC's own addresses, unlike "vlan" or "lldp".
	partsOfCard  = []string{"dhcp", "ip", "ip4", "ipv4", "address", "addresses", "match", "nameservers", "dns"}
	namesOfCard  = []string{"name", "ifname", "interface", "device", "type", "kind", "role", "network", "label"}
	marksOfFirst = []string{"primary", "default", "boot", "pxe", "pxeenabled", "bootable", "provision"}
)

// The values of one key are told apart in a column's name if only some of them are read.
const (
	bmcSuffix   = " (BMC)"
	otherSuffix = " (other)"
)

func isCardKey(key string) bool { return cardKey.MatchString(plainName(key)) }

// holdsCards is false for a list such as ports: [22, 80].
func holdsCards(n node) bool {
	return n.isMap || slices.ContainsFunc(n.children, func(c node) bool { return c.isMap || isMACs(c.text) })
}

type card struct {
	leaves []leaf
	key    string

	isBMC, isInfiniBand bool
	isVirtual, isFirst  bool
	isManagement        bool // the BMC's at some sites, and the host's at others
}

func (c card) first(field string) string {
	for _, l := range c.leaves {
		if l.field == field {
			return l.value
		}
	}
	return ""
}

// addCards reads a single NIC, a list of NICs, or a mapping from names to NICs.
func (w *walker) addCards(n node, path string) {
	describesCard := func(c node) bool {
		field := w.fieldOfCard(c.key, c.text)
		isPart := len(c.children) > 0 && slices.Contains(partsOfCard, plainName(c.key)) && w.usualMeaning(c.key).field != "dns"
		return field == "macs" || field == "address" || isPart
	}
	if n.isMap && slices.ContainsFunc(n.children, describesCard) {
		w.addCard(n, path)
		return
	}
	for _, c := range n.children {
		if len(c.children) > 0 && isCardKey(c.key) {
			w.addCards(c, joinPath(path, c.key))
		} else {
			w.addCard(c, joinPath(path, c.key))
		}
	}
}

func (w *walker) addCard(n node, path string) {
	if !w.spend(len(path)) {
		return
	}
	c := card{key: n.key}
	names := []string{n.key}
	for _, key := range n.children {
		name := plainName(key.key)
		isSet := strings.EqualFold(key.text, "true") || strings.EqualFold(key.text, "yes")
		c.isFirst = c.isFirst || isSet && slices.Contains(marksOfFirst, name)
		c.isBMC = c.isBMC || isSet && (bmcKey.MatchString(strings.TrimPrefix(name, "is")) || name == "mgmtonly")
		c.isVirtual = c.isVirtual || name == "type" && slices.Contains([]string{"bond", "bridge", "vlan", "virtual"}, key.text)
		if slices.Contains(namesOfCard, name) {
			names = append(names, key.text)
		}
	}
	for _, name := range names {
		name = strings.ToLower(name)
		c.isBMC = c.isBMC || bmcCard.MatchString(name)
		c.isVirtual = c.isVirtual || strings.HasPrefix(name, "bond")
		c.isManagement = c.isManagement || name == "mgmt" || name == "management"
		c.isInfiniBand = c.isInfiniBand || ibCard.MatchString(name)
	}
	if isMACs(n.text) {
		c.leaves = []leaf{{cell{path, n.text}, column{field: "macs"}, true}}
	} else {
		w.walkCard(&c, n, path, "", n.isMap)
	}
	w.cards = append(w.cards, c)
}

// walkCard collects a NIC's leaf values. They are mapped to fields only while isOwn is true.
func (w *walker) walkCard(c *card, n node, path, key string, isOwn bool) {
	if !w.spend(len(path)) {
		return
	}
	if !n.isMap && !n.isList {
		l := leaf{cell: cell{path, n.text}, isNested: true}
		if isOwn {
			l.field = w.fieldOfCard(key, n.text)
		}
		c.leaves = append(c.leaves, l)
		return
	}
	for _, child := range n.children {
		inner := joinPath(path, child.key)
		switch {
		case n.isList:
			w.walkCard(c, child, path, key, isOwn)
		case isOwn && key == "" && len(child.children) > 0 && isCardKey(child.key) && !child.isMap:
			w.addCards(child, inner)
		case w.usualMeaning(key).field == "dns":
			w.walkCard(c, child, inner, key, isOwn)
		default:
			isPart := !child.isMap && (!child.isList || len(child.children) == 0 || !child.children[0].isMap) || slices.Contains(partsOfCard, plainName(child.key))
			w.walkCard(c, child, inner, child.key, isOwn && isPart)
		}
	}
}

// fieldOfCard returns the host list field for one key of a NIC, or "" if there is none. It checks the value too,
// because "address" may be a MAC, and "ip" may be "dhcp".
func (w *walker) fieldOfCard(key, value string) string {
	field := w.usualMeaning(key).field
	if slices.Contains([]string{"ip4", "addr", "addresses", "ipaddresses", "ips"}, plainName(key)) {
		field = "address"
	}
	switch {
	case value == "":
		return ""
	case field == "macs", field == "address" && meansMAC(value):
		return "macs"
	case field == "address" || field == "gateway" || field == "dns":
		if dottedNumber.MatchString(value) {
			return field
		}
	case field == "netmask" && netmask.MatchString(value), key == "hostname":
		return field
	}
	return ""
}

// useCards adds the NICs' leaf values to the host's leaf values.
func (w *walker) useCards() {
	if len(w.cards) == 0 {
		return
	}
	has := map[string]bool{}
	for _, l := range w.leaves {
		has[l.field] = has[l.field] || l.value != ""
	}
	hasOwnMAC := has["macs"]
	main := w.mainCard()
	if main > 0 {
		w.cards = slices.Concat(w.cards[main:main+1], w.cards[:main], w.cards[main+1:])
	}
	for i, c := range w.cards {
		givesAddress := i == 0 && main >= 0 && !has["address"] && c.first("address") != ""
		if c.isManagement && !c.isBMC && !w.isProbe {
			w.warn("a management interface was treated as a host NIC; if it belongs to the BMC, rename it to bmc")
		}
		for _, l := range c.leaves {
			// Under other keys, a host that names its boot NIC lists all its interfaces, even container interfaces.
			isPlainList := strings.HasPrefix(l.name, "interfaces.") || strings.HasPrefix(l.name, "nics.")
			isRead := false
			switch {
			case l.field == "":
				isRead = true
			case c.isBMC && l.field == "address" && !has["bmc"]:
				l.name, l.field, isRead = l.name+bmcSuffix, "bmc", true
			case c.isBMC:
				l.name, l.field, isRead = l.name+bmcSuffix, "", true
			case c.isInfiniBand:
			case l.field == "macs":
				isRead = isPlainList || !hasOwnMAC && !c.isVirtual
			case l.field == "name":
				isRead = i == 0 && !has["name"]
			default:
				isRead = givesAddress && (!has[l.field] || l.field == "dns")
			}
			if !isRead {
				l.name, l.field = l.name+otherSuffix, ""
			}
			l.rank, has[l.field] = len(knownColumns), true
			w.leaves = append(w.leaves, l)
		}
	}
}

// mainCard returns the index of the NIC that supplies the host's first MAC and its address, or -1.
func (w *walker) mainCard() int {
	ownMAC, _ := parseMAC(w.first("macs")) // what is no MAC is refused with its row
	ownIP := Host{Address: w.first("address")}.IP()
	named := ""
	for _, l := range w.leaves {
		if strings.HasPrefix(l.name, "primary") {
			named = l.value
		}
	}
	hasMACs := slices.ContainsFunc(w.cards, func(c card) bool { return !c.isBMC && c.first("macs") != "" })
	best, bestScore := -1, 0
	for i, c := range w.cards {
		mac, _ := parseMAC(c.first("macs"))
		ip := Host{Address: c.first("address")}.IP()
		score := 0
		switch {
		case c.isBMC, c.isInfiniBand, ownMAC != "" && mac != "" && mac != ownMAC:
		case mac != "" && mac == ownMAC, ip != "" && ip == ownIP:
			score = 6
		case c.isFirst, named != "" && c.key == named:
			score = 5
		case c.key == "default":
			score = 4
		case mac != "" && ip != "" && ownIP == "" && !c.isManagement:
			score = 3
		case ip != "" && (!hasMACs || c.isVirtual || isCardKey(c.key) && !strings.ContainsAny(c.key, "0123456789")):
			score = 2
		case mac != "":
			score = 1
		}
		if score > bestScore {
			best, bestScore = i, score
		}
	}
	return best
}
