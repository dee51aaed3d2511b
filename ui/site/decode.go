package site

import (
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/agent/plain/textfile"
	"github.com/lpmos/lpmos/agent/plain/yamlfile"
)

// ownKeys begins the keys at the top of a file that are ignored, so that anchors have a place.
const ownKeys = "x-"

// decoder fills a site from the nodes of one file. A text is taken as it is written, whatever YAML
// would make of it, so 1.10 and no stay what they are. Its messages quote no values, which may be secret.
type decoder struct {
	*Source
	file string
}

func (d decoder) at(n *yaml.Node) Place { return Place{d.file, n.Line, n.Column} }

// site adds what a document declares.
func (d decoder) site(root *yaml.Node) {
	if yamlfile.IsNull(root) {
		return
	}
	site := reflect.ValueOf(&d.Site).Elem()
	if root.Kind != yaml.MappingNode {
		d.refuseShape(root, "a site begins with keys such as machines: or presets:; lpmos machine import reads lists of hosts")
		return
	}
	for _, e := range d.entries(root) {
		if strings.HasPrefix(e.Key.Value, ownKeys) {
			continue
		}
		k, known := d.keyOf(e, site.Type())
		if !known {
			continue
		}
		d.kindsRead++
		if yamlfile.IsNull(resolved(e.Value)) {
			d.refuseNoValue(e, k)
			continue
		}
		to := k.in(site)
		switch {
		case to.Kind() == reflect.Slice && to.IsNil():
			to.Set(reflect.MakeSlice(to.Type(), 0, 0))
		case to.Kind() == reflect.Pointer && to.IsNil():
			to.Set(reflect.New(to.Type().Elem()))
		case to.Kind() == reflect.Pointer:
			d.refuse(d.at(e.Key), "the %s is declared twice; it is also at %s", k.name, d.PlaceOf(k.name))
			continue
		}
		d.value(e.Value, to, k, k.name)
		d.places[k.name] = d.at(e.Key)
	}
}

func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// isLeftBlank reports whether nothing follows a key, or the | that begins its text.
func isLeftBlank(n *yaml.Node) bool {
	isQuoted := n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0
	return n.Kind == yaml.ScalarNode && n.Value == "" && !isQuoted
}

// refuseNoValue refuses what a failed generator or an unset variable leaves. Taken for "none", it would lift a
// protection, or have every machine pruned.
func (d decoder) refuseNoValue(e yamlfile.Entry, k key) {
	way := "give it one"
	switch {
	case k.field.Type.Kind() == reflect.Slice, k.field.Type == reflect.TypeFor[*Addresses]():
		way = "write " + k.name + ": [] if there are none"
	case k.field.Type == reflect.TypeFor[*Policy]():
		way = "write " + k.name + ": {} for the defaults"
	}
	if !k.required {
		way += ", or leave the key out"
	}
	d.refuse(d.at(e.Key), "%s has no value; %s", k.name, way)
}

// refuseShape refuses what should have been keys or a list. An odd space after a colon or a dash makes a text
// of those, and cannot be seen, so it is named instead.
func (d decoder) refuseShape(n *yaml.Node, format string, args ...any) {
	for i, r := range n.Value {
		followsMark := strings.HasSuffix(n.Value[:i], ":") || n.Value[:i] == "-"
		if followsMark && textfile.Lookalike(r) != "" {
			d.refuse(d.at(n), "this line has %s; type it again", textfile.Lookalike(r))
			return
		}
	}
	d.refuse(d.at(n), format, args...)
}

// value reads the value of a key, or an item of it.
func (d decoder) value(n *yaml.Node, to reflect.Value, k key, path string) {
	d.places[path] = d.at(n)
	n = d.follow(n)
	if n == nil || yamlfile.IsNull(n) {
		return
	}
	if n.Tag == "!vault" {
		d.refuse(d.at(n), "%s", stillEncrypted(k.name, "Ansible Vault"))
		return
	}
	if strings.HasPrefix(n.Tag, "!") && !strings.HasPrefix(n.Tag, "!!") || n.Tag == "!!binary" {
		d.refuse(d.at(n), "%s has a tag, which is not supported; put a text that begins with ! between quotes", k.name)
		return
	}
	if to.Kind() == reflect.Pointer {
		to.Set(reflect.New(to.Type().Elem()))
		to = to.Elem()
	}
	if reference, is := to.Addr().Interface().(*Reference); is {
		d.reference(n, reference, k, path)
		return
	}
	if addresses, is := to.Addr().Interface().(*Addresses); is {
		*addresses = Addresses{} // an empty list means none, so it must not become null in JSON
		if n.Kind == yaml.ScalarNode {
			*addresses = splitAddresses(n.Value)
			return
		}
	}
	switch to.Kind() {
	case reflect.Struct:
		d.object(n, to, k, path)
	case reflect.Slice:
		d.list(n, to, k, path)
	case reflect.Map:
		d.pairs(n, to, k, path)
	default:
		d.scalar(n, to, k)
	}
}

// follow resolves an alias and counts the value. It returns nil once there have been too many.
func (d decoder) follow(n *yaml.Node) *yaml.Node {
	if d.isExhausted() {
		return nil
	}
	at := d.at(n)
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	d.values++
	d.textBytes += len(n.Value)
	if d.isExhausted() {
		d.refuse(at, "the site is too large: it may have %d keys and values and %d MiB of text, counting what aliases repeat", maxValues, maxTextBytes>>20)
		return nil
	}
	return n
}

func (d decoder) isExhausted() bool {
	return d.values > maxValues || d.textBytes > maxTextBytes || len(d.mistakes) >= MaxMistakes
}

func (d decoder) entries(mapping *yaml.Node) []yamlfile.Entry {
	refuse := func(n *yaml.Node, format string, args ...any) { d.refuse(d.at(n), format, args...) }
	return yamlfile.Walk{File: d.file, Follow: d.follow, Refuse: refuse}.Entries(mapping)
}

// keyOf finds an entry's key among those of a type, or refuses it.
func (d decoder) keyOf(e yamlfile.Entry, t reflect.Type) (key, bool) {
	keys, word := keysOf(t), e.Key.Value
	if i := slices.IndexFunc(keys, func(k key) bool { return k.name == word }); i >= 0 {
		return keys[i], true
	}
	const longest = 40
	odd := strings.IndexFunc(word, func(r rune) bool { return textfile.Lookalike(r) != "" })
	switch {
	case odd >= 0:
		d.refuse(d.at(e.Key), "this key has %s; type the line again", textfile.Lookalike([]rune(word[odd:])[0]))
	case t == reflect.TypeFor[Reference](): // it may be the secret itself
		d.refuse(d.at(e.Key), "unknown key; write {file: PATH} or {env: VARIABLE}")
	default:
		d.refuse(d.at(e.Key), "unknown key %.*q; %s", longest, word, unknownKey(word[:min(len(word), longest)], keys))
	}
	return key{}, false
}

func (d decoder) object(n *yaml.Node, to reflect.Value, k key, path string) {
	if n.Kind != yaml.MappingNode {
		d.refuseShape(n, "%s takes keys and values here, such as %s: …", k.name, keysOf(to.Type())[0].name)
		return
	}
	before := len(d.mistakes)
	for _, e := range d.entries(n) {
		inner, known := d.keyOf(e, to.Type())
		switch {
		case !known:
		case isLeftBlank(resolved(e.Value)):
			d.refuseNoValue(e, inner)
		default:
			d.value(e.Value, inner.in(to), inner, path+"."+inner.name)
		}
	}
	if len(d.mistakes) > before || d.isExhausted() {
		return // a misspelled key is not missing, too
	}
	for _, inner := range keysOf(to.Type()) {
		if inner.required && inner.in(to).IsZero() {
			d.refuse(d.at(n), "this entry of %s needs the key %s", k.name, inner.name)
		}
	}
}

func (d decoder) reference(n *yaml.Node, to *Reference, k key, path string) {
	switch {
	case n.Kind == yaml.ScalarNode && k.plain && n.Value != "":
		to.Value = n.Value
	case n.Kind != yaml.MappingNode:
		d.refuse(d.at(n), "%s does not belong in the site itself; write {file: PATH} or {env: VARIABLE}", k.name)
	default:
		before := len(d.mistakes)
		d.object(n, reflect.ValueOf(to).Elem(), k, path)
		if len(d.mistakes) == before && (to.File == "") == (to.Env == "") {
			d.refuse(d.at(n), "%s needs either file or env", k.name)
		}
	}
}

// list appends, because several files may have objects of one kind.
func (d decoder) list(n *yaml.Node, to reflect.Value, k key, path string) {
	if n.Kind != yaml.SequenceNode {
		d.refuseShape(n, "%s takes a list: begin each item with a dash on a line of its own, or write [one, two]", k.name)
		return
	}
	if path == "machines" && !d.hasRoomFor(len(n.Content), d.at(n)) {
		return
	}
	for _, item := range n.Content {
		if d.isExhausted() {
			return
		}
		if yamlfile.IsNull(resolved(item)) {
			d.refuse(d.at(item), "this item of %s is empty", k.name)
			continue
		}
		index := to.Len()
		to.Grow(1)
		to.SetLen(index + 1)
		d.value(item, to.Index(index), k, Item(path, index))
	}
}

func (d decoder) pairs(n *yaml.Node, to reflect.Value, k key, path string) {
	if n.Kind != yaml.MappingNode {
		d.refuseShape(n, "%s takes keys and values, such as {name: value}", k.name)
		return
	}
	pairs := map[string]string{}
	for _, e := range d.entries(n) {
		var text string
		d.value(e.Value, reflect.ValueOf(&text).Elem(), key{name: "an entry of " + k.name}, path+"."+e.Key.Value)
		if yamlfile.IsNull(resolved(e.Value)) { // as after {rack:a07}
			d.refuse(d.at(e.Key), "this entry of %s has no value; write NAME: VALUE, with a space after the colon", k.name)
		}
		pairs[e.Key.Value] = text
	}
	to.Set(reflect.ValueOf(pairs))
}

func (d decoder) scalar(n *yaml.Node, to reflect.Value, k key) {
	if n.Kind != yaml.ScalarNode {
		d.refuse(d.at(n), "%s takes one value; put a text with : or { between quotes, and one of several lines below a |", k.name)
		return
	}
	switch to.Kind() {
	case reflect.Bool:
		word := strings.ToLower(n.Value)
		to.SetBool(slices.Contains([]string{"true", "yes", "on"}, word))
		if !to.Bool() && !slices.Contains([]string{"false", "no", "off"}, word) {
			d.refuse(d.at(n), "%s has to be true or false", k.name)
		}
	case reflect.Int:
		number, err := strconv.ParseInt(n.Value, 10, 32)
		if err != nil || strconv.FormatInt(number, 10) != n.Value { // readers disagree about 010
			d.refuse(d.at(n), "%s has to be a whole number of at most nine digits, without leading zeros", k.name)
		}
		to.SetInt(number)
	default:
		if choices := k.choices(); choices != nil && !slices.Contains(choices, n.Value) {
			d.refuse(d.at(n), "%s has to be one of %s", k.name, strings.Join(choices, ", "))
		}
		to.SetString(n.Value)
	}
}
