package hostlist

import (
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// A nested host becomes a row whose columns are its key paths. The meaning of a path depends on the keys along it: a
// wrapper key adds nothing, a BMC key makes an address the BMC address, and NICs have their own rules (cards.go). Only
// MAAS links need further handling (maas.go).

var (
	wrapperKeys = []string{"spec", "metadata", "fields", "attributes", "properties", "hardware", "instance"}
	bmcKey      = lazyregexp.New(`^(` + bmcKinds + `\d*(info|config|settings|details)?|driverinfo|power|powerparameters)$`)
	// treeKeys would be too vague as the columns of a table.
	treeKeys = map[string]string{"pm_addr": "bmc", "pm_user": "bmc_user", "pm_password": "bmc_password", "pm_port": "bmc_port",
		"ipmi_port": "bmc_port", "redfish_system_id": "bmc_system"}
	// keysOfBMC need no "bmc" in their names below a key that has it.
	keysOfBMC = map[string]string{"host": "bmc", "hostname": "bmc", "url": "bmc", "ip4": "bmc", "addr": "bmc",
		"user": "bmc_user", "username": "bmc_user", "login": "bmc_user", "port": "bmc_port"}
)

func isWrapper(key string) bool { return slices.Contains(wrapperKeys, key) }

// leaf is a scalar of a host, under the path that leads to it.
type leaf struct {
	cell
	column
	isNested bool
}

// place is where in a host a value stands.
type place struct {
	path  string
	inner string // the path without wrappers
	depth int    // of inner
	key   string
	bmc   string // the key above, if that is a BMC's
}

// walker collects the leaves of one host.
type walker struct {
	*reader
	leaves []leaf
	cards  []card
	// alteredPassword is the path of a BMC's password that may not be what was typed.
	alteredPassword string

	opensWrappers bool
	isProbe       bool // only keys that could identify the host are followed
	isNamed       bool
}

func (r *reader) leavesOf(host node) *walker {
	w := &walker{reader: r, leaves: make([]leaf, 0, r.lastLeaves)}
	w.run(host)
	r.lastLeaves = len(w.leaves)
	return w
}

func (w *walker) run(host node) {
	// Beside a MAC or a serial, "metadata" is more likely the site's own notes.
	w.opensWrappers = !slices.ContainsFunc(host.children, w.isOwnID)
	w.walk(host, place{})
	w.useCards()
	w.useAnsibleHost()
	for i := range w.leaves {
		l := &w.leaves[i]
		if rule := w.ruleFor(l.name); rule != nil {
			l.column = rule.ours
		}
	}
}

// isOwnID reports whether a key of a mapping shows by itself that the mapping is a host.
func (r *reader) isOwnID(key node) bool {
	if key.isMap || key.text == "" && (len(key.children) == 0 || key.children[0].text == "") {
		return false
	}
	return r.meaning(strings.TrimPrefix(key.key, "lpmos_")).provesHost()
}

// provesHost is false for a name, which all sorts of things have, unless the user has mapped it.
func (c column) provesHost() bool { return c.identifies() && (c.field != "name" || c.isMapped) }

// traits tell whether a mapping is a host.
type traits struct {
	isNamed    bool
	hasOwnID   bool // a MAC or a serial among its own keys
	hasID      bool // there, or in its NICs or wrappers
	hasField   bool
	hasAddress bool
}

func (r *reader) traitsOf(n node) traits {
	if !n.isMap {
		return traits{}
	}
	isName := func(c node) bool { return !c.isMap && r.meaning(c.key).field == "name" }
	t := traits{hasOwnID: slices.ContainsFunc(n.children, r.isOwnID)}
	t.isNamed = slices.ContainsFunc(n.children, isName) || n.get("metadata").get("name").text != ""
	w := &walker{reader: r, isProbe: true, isNamed: t.isNamed}
	w.run(n)
	isManifest := n.isManifest()
	for _, l := range w.leaves {
		t.hasAddress = t.hasAddress || l.field == "address"
		t.hasField = t.hasField || l.field != ""
		t.hasID = t.hasID || l.value != "" && (l.provesHost() || isManifest && l.field == "bmc")
	}
	return t
}

func (w *walker) walk(n node, at place) {
	if !w.spend(len(at.path)) {
		return
	}
	if len(n.children) == 1 && n.children[0].key == "__ansible_unsafe" {
		n = n.children[0]
	}
	switch {
	case !n.isMap && !n.isList:
		w.leaves = append(w.leaves, leaf{cell{at.path, n.text}, w.meaningAt(at, n.text), at.path != at.key || treeKeys[at.key] != ""})
	case at.depth == 1 && at.bmc == "" && isCardKey(at.key) && holdsCards(n):
		w.addCards(n, at.path)
	case n.isList:
		for _, item := range n.children {
			w.walk(item, at)
		}
	case at.inner == "tags" && n.get("slug").text != "":
		w.walk(node{text: netBoxTag(n.get("name").text, n.get("slug").text)}, at)
	default:
		w.walkKeys(n, at)
	}
}

func (w *walker) walkKeys(n node, at place) {
	for i, c := range n.children {
		below := w.below(at, c)
		if w.isProbe && len(c.children) > 0 && !w.mayIdentify(c, below) {
			w.spend(0)
			continue
		}
		// In {bmc_password: a,b}, the rest of the password is a key without a value.
		isCut := i+1 < len(n.children) && n.children[i+1].isBareKey
		if (c.isMap || c.isList || c.losesText || isCut) && w.alteredPassword == "" && w.holdsBMCPassword(below) {
			w.alteredPassword = below.path
		}
		w.walk(c, below)
	}
}

func (w *walker) holdsBMCPassword(at place) bool {
	if rule := w.ruleFor(at.path); rule != nil {
		return rule.ours.field == "bmc_password"
	}
	return w.meaningAt(at, "").field == "bmc_password"
}

func (w *walker) below(at place, c node) place {
	key := c.key
	below := place{path: joinPath(at.path, key), key: key}
	if at.depth == 0 && c.isMap && w.opensWrappers && isWrapper(key) {
		return below
	}
	if at.path == "" { // as the exported inventory has them
		key = strings.TrimPrefix(key, "lpmos_")
	}
	below.inner, below.depth = joinPath(at.inner, key), at.depth+1
	above := plainName(at.key)
	switch {
	case (at.depth == 1 || at.bmc != "") && bmcKey.MatchString(above):
		below.bmc = above
	case above == "credentials" || above == "auth":
		below.bmc = at.bmc
	}
	return below
}

// mayIdentify keeps a probe out of the hosts that a mapping may hold, so that each is walked only once or twice.
func (w *walker) mayIdentify(n node, at place) bool {
	switch {
	case w.hasRuleBelow(at.path), at.depth == 0, n.isList && n.children[0].text != "":
		return true
	case at.depth > 1:
		return false
	}
	// Without a name beside it, host1: {mac: …} is a host and not the column "host1 MAC".
	return isCardKey(at.key) && !slices.ContainsFunc(n.children, isKnownList) || n.isMap && w.isNamed
}

func (w *walker) meaningAt(at place, value string) column {
	c := w.usualMeaning(at.inner)
	if field := w.fieldOfBMC(at, value); field != "" && (c.field == "" || c.field == "secret") {
		return column{field: field}
	}
	switch {
	case at.depth == 2 && strings.HasPrefix(at.inner, "tags."):
		return column{field: "label", label: strings.ToLower(strings.TrimSpace(at.key))}
	case at.depth <= 2:
		return c
	case c.isSecret() && namesPassword(at.key):
		return column{field: "secret"}
	}
	return column{}
}

func (w *walker) fieldOfBMC(at place, value string) string {
	if at.depth != 1 && at.bmc == "" {
		return ""
	}
	field := treeKeys[at.key]
	if at.bmc != "" && field == "" {
		own := w.usualMeaning(at.key).field
		switch {
		case strings.HasPrefix(own, "bmc"):
			field = own
		case strings.HasPrefix(at.bmc, "power"): // which may be a socket of a PDU
		case own == "address":
			field = "bmc"
		case barePassword.MatchString(plainName(at.key)):
			field = "bmc_password"
		default:
			field = keysOfBMC[plainName(at.key)]
		}
	}
	// Up to IPMI's own, a port is the usual one, or that of a switch.
	if field == "bmc_port" {
		port, err := strconv.ParseUint(value, 10, 16)
		if err != nil || port <= 623 {
			return ""
		}
	}
	return field
}

func (w *walker) first(field string) string {
	for _, l := range w.leaves {
		if l.field == field && l.value != "" {
			return l.value
		}
	}
	return ""
}

// useAnsibleHost takes ansible_host for the address of a host that has no other. In the inventory that
// LPMOS exports, it may be a lease, which an import must not make permanent.
func (w *walker) useAnsibleHost() {
	isExport := slices.ContainsFunc(w.leaves, func(l leaf) bool { return l.name == "lpmos_id" })
	if isExport {
		w.leaves = slices.DeleteFunc(w.leaves, func(l leaf) bool { return slices.Contains(loginVars, l.name) })
	}
	hasAddress := w.first("address") != ""
	for i := range w.leaves {
		l := &w.leaves[i]
		switch {
		case isExport && (l.name == "ansible_host" || l.name == "lpmos_id" || l.name == "lpmos_state"):
			l.isNested = true
		case l.name != "ansible_host", w.ruleFor(l.name) != nil:
		case ipv4.MatchString(l.value) && !strings.HasPrefix(l.value, "127.") && !hasAddress:
			l.column, hasAddress = column{field: "address"}, true
		default:
			l.name, l.isNested = l.name+otherSuffix, true
		}
	}
}
