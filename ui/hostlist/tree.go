package hostlist

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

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

// listKeys are where a document keeps its hosts.
var listKeys = []string{"machines", "hosts", "nodes", "servers", "devices", "results", "reservations"}

var errNoHosts = errors.New(`found no hosts in the document; give a list of entries with name and mac, alone or under "machines"`)

func (r *reader) readDocument(doc node) error {
	if doc.get("next_cursor").text != "" || doc.get("next").text != "" {
		r.warn("this is one page of a longer list; import the other pages too")
	}
	for _, key := range listKeys {
		if list := doc.get(key); list.isList || list.isMap {
			r.readEntries(list, key)
			r.skipSections(doc, func(section node) bool { return section.key == key })
			return nil
		}
	}
	switch {
	case doc.isHost():
		r.readEntry(doc, "")
	case doc.isList, slices.ContainsFunc(doc.children, node.isHost):
		r.readEntries(doc, "")
	default:
		return errNoHosts
	}
	return nil
}

// skipSections notes the lists and mappings that stand beside the hosts, for a warning.
func (r *reader) skipSections(doc node, hasHosts func(section node) bool) {
	if !doc.isMap {
		return
	}
	for _, section := range doc.children {
		if len(section.children) == 0 || hasHosts(section) {
			continue
		}
		name := fmt.Sprintf("%.60q", section.key)
		if len(r.skipped) < maxColumns && !slices.Contains(r.skipped, name) {
			r.skipped = append(r.skipped, name)
		}
	}
}

// endsWithKey reports whether the last line of a value is the key alone, at any depth.
func (n node) endsWithKey(key string) bool {
	if len(n.children) == 0 {
		return n.key == key
	}
	return n.children[len(n.children)-1].endsWithKey(key)
}

func (n node) isHost() bool {
	return n.isMap && slices.ContainsFunc(n.children, func(c node) bool { return !c.isMap && columnNamed(c.key).identifies() })
}

// readEntries reads a list of hosts, or a mapping from their names to them.
func (r *reader) readEntries(list node, under string) {
	for _, entry := range list.children {
		if r.overLimit == nil {
			r.readEntry(entry, under)
		}
	}
}

func (r *reader) readEntry(entry node, under string) {
	var cells []cell
	switch {
	case entry.get("hw-address").text != "":
		r.readReservation(entry, nil, nil)
		return
	case isMACs(entry.text) && !namesPassword(entry.key):
		cells = []cell{{"mac", entry.text}}
	case !entry.isMap:
		r.refuse(entry.line, "", "this is not a host; give it keys such as name and mac")
		return
	}
	if r.takesPasswords {
		if key, problem := r.passwordProblem("", entry); problem != "" {
			r.refuse(entry.line, fmt.Sprintf("%.80s", key), "%s", problem)
			return
		}
	}
	// The API's view of a machine is mostly what the machine reported, which a list cannot set.
	isView := entry.get("ids").isMap
	seen := map[string]bool{}
	for _, c := range entry.children {
		switch {
		case seen[c.key]:
			r.refuse(entry.line, "", "the key %.60q is repeated on line %d; remove it, or start a new entry", c.key, c.line)
			return
		case under == "reservations" && c.key == "machine" && wire.MeansMAC(c.text): // the node's configuration
			cells = append(cells, cell{"mac", c.text})
		case under == "reservations" && c.key == "machine" && uuid.MatchString(c.text):
			r.refuse(entry.line, c.key, "a machine cannot be declared by its UUID; give its MAC or serial")
			return
		case under == "reservations" && c.key == "machine":
			cells = append(cells, cell{"serial", c.text})
		case c.key == "out_of_service" && c.text == "false":
		case !isView || c.key == "ids" || columnNamed(c.key).field != "":
			cells = r.flatten(cells, c.key, c)
		}
		seen[c.key] = true
	}
	if meansMAC(entry.key) {
		cells = append(cells, cell{"mac", entry.key})
	} else {
		cells = append(cells, cell{"host", entry.key})
	}
	r.add(entry.line, cells)
}

var uuid = regexp.MustCompile(`^\w{8}(-\w{4}){3}-\w{12}$`)

// flatten makes cells of a value. From a mapping it takes the keys that have a meaning, such as
// ids.macs or rack.name.
func (r *reader) flatten(cells []cell, name string, n node) []cell {
	if !r.spend(len(name)) {
		return cells
	}
	if !n.isMap && !n.isList {
		return append(cells, cell{name, n.text})
	}
	before := len(cells)
	for _, c := range n.children {
		inner := name + "." + c.key
		switch {
		case !r.spend(len(inner)):
			return cells
		case n.isList && !c.isList:
			cells = r.flatten(cells, name, c)
		case c.isMap || n.isList:
		case name == "tags" && n.get("slug").text != "": // NetBox
			return append(cells, cell{name, n.get("slug").text})
		case name == "tags":
			cells = append(cells, cell{"labels." + c.key, c.text})
		case strings.Count(name, ".") > 1:
		case r.meaning(inner).field != "":
			cells = r.flatten(cells, inner, c)
		case (name == "interfaces" || name == "nics") && columnNamed(c.key).field == "macs":
			cells = append(cells, cell{c.key, c.text})
		}
	}
	if n.isMap && len(n.children) > 0 && len(cells) == before {
		r.warn("what is nested under %.60q was left out", name)
	}
	return cells
}
