package hostlist

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// One rule finds the hosts in a document of any shape. A mapping is a host if it has a MAC or a serial number, either
// directly or in its NICs (entry.go). The other entries in the same list are hosts too.

// listKeys name lists of hosts, even if their entries have only names.
var listKeys = []string{"machines", "hosts", "nodes", "servers", "devices", "results", "reservations"}

var (
	// roleKey tells the hosts inside something that has a name, such as a rack, from the parts of a host.
	roleKey = lazyregexp.New(`(master|worker|controller|compute|node|server|host|machine|member)s$|controlplanes?$|^(compute|rack\d*)$`)
	// equipmentKey names things that may have MACs or serials and are no machines.
	equipmentKey = lazyregexp.New(`(switch|switches|pdus?|routers|printers|disks|drives|blockdevices)$|^(presets|(node)?profiles|templates|ups|chassis|` + bmcKinds + `s?)$`)
	settingsKey  = lazyregexp.New(`^(defaults?|vars|settings|globals?|common|config)$`)
)

var errNoHosts = errors.New(`no hosts found in the file; provide a list of entries with name and mac, at the top level or under "machines"`)

// found is a host, with the key of its list.
type found struct {
	node
	under string
}

type finder struct {
	*reader
	hosts   []found
	byName  map[string]int // where in hosts
	lists   []string       // that had hosts and whose keys do not say so
	hasList bool           // even an empty one
	sample  node           // the longest list of mappings that are not known as hosts
}

// readDocuments reads the hosts of YAML or JSON.
func (r *reader) readDocuments(docs []node) error {
	f := &finder{reader: r, byName: map[string]int{}}
	for _, doc := range docs {
		f.document(doc)
	}
	for _, host := range f.hosts {
		if r.overLimit == nil {
			r.readEntry(host.node, host.under)
		}
	}
	if len(f.lists) > 0 {
		r.warn("entries in %s have MAC addresses or serial numbers and were treated as machines; remove any list that does not contain machines", quoteAll(f.lists))
	}
	if f.hasList || len(r.Rows) > 0 || len(docs) == 0 {
		return nil
	}
	return f.refusal(docs)
}

func (f *finder) document(doc node) {
	if doc.get("next_cursor").text != "" || doc.get("next").text != "" {
		f.warn("this is one page of a longer list; import the other pages too")
	}
	hasName := func(n node) bool { return f.traitsOf(n).isNamed }
	switch {
	case doc.isList:
		f.list(doc, "")
	case slices.ContainsFunc(doc.children, isKnownList):
		f.search(doc, "", false)
	case f.visit(doc, "", true):
	case doc.isManifest():
		f.skip(doc.manifestName())
	case hasName(doc):
		f.take(doc, "")
	case slices.ContainsFunc(doc.children, hasName):
		f.list(doc, "")
	case slices.ContainsFunc(doc.children, func(c node) bool { return len(c.children) > 0 }):
		f.skipSections(doc, "", doc.children)
	case len(doc.children) > 0:
		f.skip(fmt.Sprintf("line %d", doc.line))
	}
}

// isKnownList is false for a list of words, such as the servers of NTP.
func isKnownList(n node) bool {
	mayBeHost := func(c node) bool {
		return len(c.children) > 0 || isMACs(c.text) || c.key != "" && c.text == ""
	}
	return (n.isList || n.isMap) && slices.Contains(listKeys, n.key) && (len(n.children) == 0 || slices.ContainsFunc(n.children, mayBeHost))
}

// visit takes a mapping that is a host, if it may, or else the hosts in it. It reports whether there were any.
func (f *finder) visit(n node, path string, mayBeHost bool) bool {
	t := f.traitsOf(n)
	isClear := (t.hasOwnID || t.hasID && t.isNamed) && !slices.ContainsFunc(n.children, isKnownList)
	if !isClear && f.search(n, path, t.isNamed || t.hasID) {
		return true
	}
	if t.hasID && mayBeHost {
		f.take(n, "")
		return true
	}
	if t.hasID || !t.isNamed || t.hasAddress || n.isManifest() {
		return false
	}
	// With nothing but a name, it is rather a site or a cluster, whatever it calls its lists.
	var others, lists []node
	for _, c := range n.children {
		if c.isList && slices.ContainsFunc(c.children, f.isNamedHost) {
			lists = append(lists, c)
		} else {
			others = append(others, c)
		}
	}
	rest, _ := f.searchSections(lists, path, false, true)
	if len(rest) == len(lists) {
		return false
	}
	f.finish(n, path, append(others, rest...), false)
	return true
}

func (f *finder) isNamedHost(n node) bool {
	t := f.traitsOf(n)
	return t.isNamed && t.hasID
}

// search looks for hosts below a mapping that is not one. If the mapping may still turn out to be one,
// byRole lets only the lists count whose keys say that they hold hosts.
func (f *finder) search(n node, path string, byRole bool) bool {
	hasList := slices.ContainsFunc(n.children, isKnownList)
	rest, isByName := f.searchSections(n.children, path, byRole, hasList)
	if len(rest) == len(n.children) {
		return false
	}
	if byRole { // now that it is no host
		rest, _ = f.searchSections(rest, path, false, true)
	}
	f.finish(n, path, rest, isByName)
	return true
}

// searchSections returns those without hosts, and whether one of the others was itself a host under its name.
func (f *finder) searchSections(sections []node, path string, byRole, hasList bool) (rest []node, isByName bool) {
	for _, c := range sections {
		inner, key := joinPath(path, c.key), plainName(c.key)
		hasHosts := false
		switch {
		case !f.spend(len(inner)), len(c.children) == 0 && !isKnownList(c):
		case equipmentKey.MatchString(key), bmcKey.MatchString(key) && c.isMap && len(c.get("hosts").children) == 0:
		case isKnownList(c) && (!byRole || roleKey.MatchString(key) && f.anyHasID(c)):
			f.list(c, inner)
			hasHosts = true
		case c.isList:
			hasHosts = !isCardKey(c.key) && f.searchList(c, inner, byRole && !roleKey.MatchString(key))
		case byRole && !roleKey.MatchString(key), isCardKey(c.key):
			hasHosts = f.search(c, inner, true)
		case isWrapper(c.key):
			hasHosts = f.search(c, inner, false)
		default:
			hasHosts = f.visit(c, inner, !hasList || f.traitsOf(c).isNamed)
			isByName = isByName || hasHosts && !hasList && f.isLast(c)
		}
		if !hasHosts {
			rest = append(rest, c)
		}
	}
	return rest, isByName
}

func (f *finder) isLast(host node) bool {
	last := len(f.hosts) - 1
	return last >= 0 && f.hosts[last].key == host.key && f.hosts[last].line == host.line
}

// finish takes or names what stands beside the hosts of a mapping.
func (f *finder) finish(n node, path string, rest []node, isByName bool) {
	var sections []node
	for _, c := range rest {
		key := plainName(c.key)
		isOther := equipmentKey.MatchString(key) || settingsKey.MatchString(key) || isCardKey(c.key) || isWrapper(c.key)
		switch {
		case isByName && !isOther && (isMACs(c.text) || f.traitsOf(c).hasField):
			f.take(c, "")
		case c.isList && (key == "network" || key == "networking") && slices.ContainsFunc(c.children, f.isNamedHost):
			f.searchList(c, joinPath(path, c.key), false) // here the key names a role, not a host's NICs
		default:
			sections = append(sections, c)
		}
	}
	f.skipSections(n, path, sections)
}

// searchList takes a list of hosts, or the hosts inside its entries.
func (f *finder) searchList(list node, path string, byRole bool) bool {
	if !byRole && f.anyHasID(list) {
		if len(f.lists) < maxColumns && !slices.Contains(f.lists, path) && list.key != "items" {
			f.lists = append(f.lists, path)
		}
		f.list(list, path)
		return true
	}
	var rest []node
	for _, entry := range list.children {
		if !entry.isMap || !f.search(entry, path, byRole || f.traitsOf(entry).isNamed) {
			rest = append(rest, entry)
		}
	}
	if len(rest) == len(list.children) {
		if len(rest) > len(f.sample.children) && rest[0].isMap {
			f.sample = list
		}
		return false
	}
	for _, entry := range rest {
		f.skip(fmt.Sprintf("%s, line %d", path, entry.line))
	}
	return true
}

func (f *finder) anyHasID(list node) bool {
	isRole := roleKey.MatchString(plainName(list.key))
	return slices.ContainsFunc(list.children, func(entry node) bool { return isRole && isMACs(entry.text) || f.traitsOf(entry).hasID })
}

// list takes the entries of a list of hosts, or of a mapping from their names to them. An entry may be a group.
func (f *finder) list(list node, path string) {
	f.hasList = true
	for _, entry := range list.children {
		if !f.spend(len(path)) {
			return
		}
		isFlat := !slices.ContainsFunc(entry.children, func(c node) bool { return len(c.children) > 0 })
		if isFlat || !f.isGroup(entry, joinPath(path, entry.key)) {
			f.take(entry, list.key)
		}
	}
}

// isGroup takes the hosts inside an entry of a list, unless the entry is a host itself.
func (f *finder) isGroup(entry node, path string) bool {
	if entry.isList {
		return f.searchList(entry, path, false)
	}
	if slices.ContainsFunc(entry.children, f.isOwnID) {
		return false
	}
	t := f.traitsOf(entry)
	if t.hasID {
		return false
	}
	hasName := t.isNamed || entry.key != "" && !roleKey.MatchString(plainName(entry.key))
	// Deep in a host's settings, there may well be a list of its peers.
	holdsRole := slices.ContainsFunc(entry.children, func(c node) bool { return len(c.children) > 0 && roleKey.MatchString(plainName(c.key)) })
	if (!hasName || holdsRole && !t.hasAddress) && f.search(entry, path, hasName) {
		return true
	}
	if entry.isManifest() {
		f.skip(entry.manifestName())
		return true
	}
	return false
}

// take adds a host. One that Ansible's groups name several times is taken once.
func (f *finder) take(host node, under string) {
	if under != "hosts" || host.key == "" || host.text != "" || host.isList {
		f.hosts = append(f.hosts, found{host, under})
		return
	}
	host.isMap = true // also if it is a name alone
	at, isKnown := f.byName[host.key]
	if isKnown && f.merge(&f.hosts[at].node, host) {
		return
	}
	f.byName[host.key] = len(f.hosts)
	f.hosts = append(f.hosts, found{host, under})
}

// merge adds the keys of another mention to a host, unless they contradict its own.
func (f *finder) merge(host *node, other node) bool {
	var added []node
	for _, c := range other.children {
		if !f.spend(len(host.children)) {
			return false
		}
		at := slices.IndexFunc(host.children, func(own node) bool { return own.key == c.key })
		if at < 0 {
			added = append(added, c)
		} else if !f.equal(host.children[at], c) {
			return false
		}
	}
	if len(host.children) == 0 && len(added) > 0 {
		host.line = other.line
	}
	host.children = append(slices.Clip(host.children), added...)
	return true
}

func (f *finder) equal(a, b node) bool {
	return f.spend(0) && a.key == b.key && a.text == b.text && slices.EqualFunc(a.children, b.children, f.equal)
}

// skipSections notes the lists and mappings that hold no hosts, for a warning.
func (f *finder) skipSections(parent node, path string, sections []node) {
	isManifest := parent.isManifest()
	for _, section := range sections {
		isManifestsOwn := isManifest && section.key == "metadata"
		if (len(section.children) > 0 || isStray(section)) && !isManifestsOwn {
			f.skip(joinPath(path, section.key))
		}
	}
}

// isStray recognizes a value beside the hosts that may be meant for one, as when a line has lost its indentation.
func isStray(n node) bool {
	field := columnNamed(n.key).field
	isOfHost := field != "" && field != "name" && field != "note" && field != "secret"
	return n.text != "" && (isOfHost || isMACs(n.text) || slices.Contains(listKeys, n.key))
}

func (f *finder) skip(name string) {
	if len(f.skipped) < maxColumns && !slices.Contains(f.skipped, name) {
		f.skipped = append(f.skipped, name)
	}
}

// refusal says why there are no hosts, and notes the keys of what is most like one for a mapping.
func (f *finder) refusal(docs []node) error {
	var likeliest node
	for _, doc := range docs {
		if !likeliest.isMap && doc.get("kind").text != "Secret" {
			likeliest = doc
		}
	}
	isByName := len(likeliest.children) > 0 && !slices.ContainsFunc(likeliest.children, func(c node) bool { return !c.isMap })
	switch {
	case likeliest.isManifest() && likeliest.get("spec").isMap:
	case len(f.sample.children) > 0:
		likeliest = f.sample.children[0]
	case isByName:
		likeliest = likeliest.children[0]
	}
	for _, l := range f.leavesOf(likeliest).leaves {
		if l.value != "" {
			f.leaveOut(l.cell)
		}
	}
	if len(f.names) == 0 {
		return errNoHosts
	}
	return &needsMapping{
		reason: "no hosts found in the file: no key was recognized as a MAC address or serial number",
		advice: fmt.Sprintf("if one of %s identifies the host, map it with --column KEY=mac or KEY=name", quoteAll(f.names)),
	}
}

// isManifest recognises an object of Kubernetes, which has a name whether it is a host or not.
func (n node) isManifest() bool { return n.get("apiVersion").text != "" && n.get("kind").text != "" }

func (n node) manifestName() string {
	return strings.TrimSpace(n.get("kind").text + " " + n.get("metadata").get("name").text)
}

func joinPath(path, key string) string {
	if path == "" || key == "" {
		return cmp.Or(path, key)
	}
	return path + "." + key
}
