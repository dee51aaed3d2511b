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
		d.refuseShape(root, "a site file must have top-level keys such as machines: or presets:; to import a host list, use lpmos machine import")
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
			d.refuse(d.at(e.Key), "the %s is already declared at %s", k.name, d.PlaceOf(k.name))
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
	way := "specify a value"
	switch {
	case k.field.Type.Kind() == reflect.Slice, k.field.Type == reflect.TypeFor[*Addresses]():
		way = "use " + k.name + ": [] for an empty list"
	case k.field.Type == reflect.TypeFor[*Policy]():
		way = "use " + k.name + ": {} for the defaults"
	}
	if !k.required {
		way += ", or remove the key"
	}
	d.refuse(d.at(e.Key), "%s has no value; %s", k.name, way)
}

// refuseShape refuses what should have been keys or a list. An odd space after a colon or a dash makes a text
// of those, and cannot be seen, so it is named instead.
func (d decoder) refuseShape(n *yaml.Node, format string, args ...any) {
	for i, r := range n.Value {
		followsMark := strings.HasSuffix(n.Value[:i], ":") || n.Value[:i] == "-"
		if followsMark && textfile.Lookalike(r) != "" {
			d.refuse(d.at(n), "this line contains %s; retype the line", textfile.Lookalike(r))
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
		d.refuse(d.at(n), "%s has a YAML tag, which is not supported; quote values that start with !", k.name)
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
		d.refuse(at, "the site configuration exceeds the limit of %d keys and values or %d MiB of text, with aliases expanded", maxValues, maxTextBytes>>20)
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
		d.refuse(d.at(e.Key), "this key contains %s; retype the line", textfile.Lookalike([]rune(word[odd:])[0]))
	case t == reflect.TypeFor[Reference](): // it may be the secret itself
		d.refuse(d.at(e.Key), "unknown key; use {file: PATH} or {env: VARIABLE}")
	default:
		d.refuse(d.at(e.Key), "unknown key %.*q; %s", longest, word, unknownKey(word[:min(len(word), longest)], keys))
	}
	return key{}, false
}

func (d decoder) object(n *yaml.Node, to reflect.Value, k key, path string) {
	if n.Kind != yaml.MappingNode {
		d.refuseShape(n, "%s requires a mapping here, such as %s: …", k.name, keysOf(to.Type())[0].name)
		return
	}
	before := len(d.mistakes)
	for _, e := range d.entries(n) {
		inner, known := d.keyOf(e, to.Type())
		switch {
		case !known:
		case isLeftBlank(resolved(e.Value)):
			d.refuseNoValue(e, inner)
		case inner.listField() != "" && resolved(e.Value).Kind == yaml.SequenceNode:
			d.value(e.Value, to.FieldByName(inner.listField()), inner, path+"."+inner.name)
		default:
			d.value(e.Value, inner.in(to), inner, path+"."+inner.name)
		}
	}
	if len(d.mistakes) > before || d.isExhausted() {
		return // a misspelled key is not missing, too
	}
	for _, inner := range keysOf(to.Type()) {
		if inner.required && inner.in(to).IsZero() {
			d.refuse(d.at(n), "this %s entry is missing the required key %s", k.name, inner.name)
		}
	}
}

func (d decoder) reference(n *yaml.Node, to *Reference, k key, path string) {
	switch {
	case n.Kind == yaml.ScalarNode && k.plain && n.Value != "":
		to.Value = n.Value
	case n.Kind != yaml.MappingNode:
		d.refuse(d.at(n), "%s cannot be set inline in a site file; use {file: PATH} or {env: VARIABLE}", k.name)
	default:
		before := len(d.mistakes)
		d.object(n, reflect.ValueOf(to).Elem(), k, path)
		if len(d.mistakes) == before && (to.File == "") == (to.Env == "") {
			d.refuse(d.at(n), "%s requires exactly one of file and env", k.name)
		}
	}
}

// list appends, because several files may have objects of one kind.
func (d decoder) list(n *yaml.Node, to reflect.Value, k key, path string) {
	if n.Kind != yaml.SequenceNode {
		d.refuseShape(n, "%s must be a list: start each item on a new line with a dash, or use [one, two]", k.name)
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
			d.refuse(d.at(item), "empty item in %s", k.name)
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
		d.refuseShape(n, "%s must be a mapping, such as {name: value}", k.name)
		return
	}
	pairs := map[string]string{}
	for _, e := range d.entries(n) {
		var text string
		d.value(e.Value, reflect.ValueOf(&text).Elem(), key{name: "an entry in " + k.name}, path+"."+e.Key.Value)
		if yamlfile.IsNull(resolved(e.Value)) { // as after {rack:a07}
			d.refuse(d.at(e.Key), "this %s entry has no value; use NAME: VALUE, with a space after the colon", k.name)
		}
		pairs[e.Key.Value] = text
	}
	to.Set(reflect.ValueOf(pairs))
}

func (d decoder) scalar(n *yaml.Node, to reflect.Value, k key) {
	if n.Kind != yaml.ScalarNode {
		d.refuse(d.at(n), "%s must be a single value; quote text that contains : or {, and use | for multiline text", k.name)
		return
	}
	switch to.Kind() {
	case reflect.Bool:
		word := strings.ToLower(n.Value)
		to.SetBool(slices.Contains([]string{"true", "yes", "on"}, word))
		if !to.Bool() && !slices.Contains([]string{"false", "no", "off"}, word) {
			d.refuse(d.at(n), "%s must be true or false", k.name)
		}
	case reflect.Int:
		number, err := strconv.ParseInt(n.Value, 10, 32)
		if err != nil || strconv.FormatInt(number, 10) != n.Value { // readers disagree about 010
			d.refuse(d.at(n), "%s must be an integer of at most nine digits, without leading zeros", k.name)
		}
		to.SetInt(number)
	default:
		if choices := k.choices(); choices != nil && !slices.Contains(choices, n.Value) {
			d.refuse(d.at(n), "%s must be one of %s", k.name, strings.Join(choices, ", "))
		}
		to.SetString(n.Value)
	}
}
