package hostlist

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/wire"
)

// node is a value of JSON or YAML. Scalars keep their text, so the serial 0012345 is not a number.
type node struct {
	key, text     string
	line          int
	children      []node
	isMap, isList bool

	// In YAML, these show that a password without quotes was not read as it was typed.
	losesText bool // to a tag, an anchor or a comment
	isBareKey bool
}

// get returns the zero node for a missing key.
func (n node) get(key string) node {
	for _, c := range n.children {
		if c.key == key {
			return c
		}
	}
	return node{}
}

// duplicateKey finds a key that a mapping has twice, at any depth.
func (n node) duplicateKey() (node, bool) {
	seen := map[string]bool{}
	for _, c := range n.children {
		if n.isMap && seen[c.key] {
			return c, true
		}
		seen[c.key] = true
		if inner, found := c.duplicateKey(); found {
			return inner, true
		}
	}
	return node{}, false
}

// The key of an entry in a mapping by name, as a column.
const (
	nameKey = "(key)"
	macKey  = "(MAC as key)"
)

var uuid = lazyregexp.New(`^\w{8}(-\w{4}){3}-\w{12}$`)

// readEntry makes a row of a host of YAML or JSON.
func (r *reader) readEntry(entry node, under string) {
	var cells []cell
	switch {
	case entry.get("hw-address").text != "":
		r.readKeaReservation(entry)
		return
	case isMACs(entry.text) && !namesPassword(entry.key):
		cells = []cell{{"mac", entry.text}}
	case !entry.isMap:
		r.refuse(entry.line, "", "invalid host entry; use keys such as name and mac")
		return
	}
	// The API's view of a machine is mostly what the machine reported, which a list cannot set.
	isView := entry.get("ids").isMap
	isManifest := entry.isManifest()
	if c, found := entry.duplicateKey(); found {
		r.refuse(entry.line, "", "duplicate key %.60q on line %d; remove it, or start a new entry", c.key, c.line)
		return
	}
	var keys []node
	for _, c := range entry.children {
		switch {
		case under == "reservations" && c.key == "machine" && wire.MeansMAC(c.text): // the node's configuration
			cells = append(cells, cell{"mac", c.text})
		case under == "reservations" && c.key == "machine" && uuid.MatchString(c.text):
			r.refuse(entry.line, c.key, "a machine cannot be declared by UUID; specify its MAC address or serial number")
			return
		case under == "reservations" && c.key == "machine":
			cells = append(cells, cell{"serial", c.text})
		case c.key == "out_of_service" && c.text == "false":
		case isManifest && (c.key == "apiVersion" || c.key == "kind"):
		case !isView || c.key == "ids" || r.meaning(c.key).field != "":
			keys = append(keys, c)
		}
	}
	w := r.leavesOf(node{isMap: true, children: keys})
	if r.takesPasswords && w.alteredPassword != "" {
		r.refuse(entry.line, fmt.Sprintf("%.80s", w.alteredPassword), "the password contains characters with a special meaning in %s; put it in quotes", strings.ToUpper(r.Format))
		return
	}
	w.useMAASLinks(entry)
	w.useNICColumns()
	for _, l := range w.leaves {
		switch {
		case trim(l.value) == "":
			r.useRule(l.name)
		case l.field != "" || l.isMapped:
			r.assumed[l.name] = l.column
			r.meet(l.name)
			cells = append(cells, l.cell)
		case l.isNested && isView:
		case l.isNested:
			r.leaveOut(l.cell)
		default:
			r.meet(l.name)
			cells = append(cells, l.cell)
		}
	}
	isRepeated := slices.ContainsFunc(w.leaves, func(l leaf) bool { return l.field == "name" && (l.value == entry.key || l.name == "lpmos_name") })
	if meansMAC(entry.key) {
		r.assumed[macKey] = knownColumns["mac"]
		cells = append(cells, cell{macKey, entry.key})
	} else if !isRepeated {
		r.assumed[nameKey] = knownColumns["host"]
		cells = append(cells, cell{nameKey, entry.key})
	}
	r.add(entry.line, cells)
}

// leaveOut notes a nested key that is not read. Unlike a column, it never becomes a label unasked.
func (r *reader) leaveOut(c cell) {
	r.meet(c.name)
	r.noteExample(c, true)
	if !r.isLeftOut[c.name] {
		r.isLeftOut[c.name] = true
		r.leftOut = append(r.leftOut, c.name)
	}
}

// leftOutKeys names the nested keys that were not read. Where nothing below a key was, that key stands for all.
func (r *reader) leftOutKeys() []string {
	isPartlyRead := map[string]bool{}
	for name := range r.columns {
		for i, letter := range name {
			if letter == '.' {
				isPartlyRead[name[:i]] = true
			}
		}
	}
	var keys []string
	isNamed := map[string]bool{}
	for _, name := range r.leftOut {
		for i, letter := range name {
			if letter == '.' && !isPartlyRead[name[:i]] {
				name = name[:i]
				break
			}
		}
		if !isNamed[name] {
			keys, isNamed[name] = append(keys, name), true
		}
	}
	return keys
}
