package config

import (
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/agent/plain/textfile"
	"github.com/lpmos/lpmos/agent/plain/yamlfile"
	"github.com/lpmos/lpmos/netboot/lease"
)

// maxValues bounds what aliases can make of a file. Without aliases, no file within textfile.Limit has more.
const maxValues = textfile.Limit

// decoder fills a Config from a file's syntax tree, and remembers the first mistake. Text is taken as it was
// typed: otherwise the serial number 0012345 would be read as octal, and 12_345 would lose its underscore.
type decoder struct {
	file    string
	values  int
	mistake *Error
}

func (d *decoder) position(n *yaml.Node) string {
	return fmt.Sprintf("%s:%d:%d", d.file, n.Line, n.Column)
}

func (d *decoder) refuse(n *yaml.Node, format string, args ...any) {
	if d.mistake == nil {
		d.mistake = &Error{Where: d.position(n), Text: fmt.Sprintf(format, args...)}
	}
}

// follow resolves an alias. It returns nil after a mistake.
func (d *decoder) follow(n *yaml.Node) *yaml.Node {
	d.values++
	if d.values > maxValues {
		d.refuse(n, "the file exceeds the limit of %d keys and values after YAML aliases are expanded; use fewer aliases", maxValues)
	}
	switch {
	case d.mistake != nil:
		return nil
	case n.Kind == yaml.AliasNode:
		return n.Alias
	}
	return n
}

func (d *decoder) entries(n *yaml.Node) []yamlfile.Entry {
	if n.Kind != yaml.MappingNode {
		d.refuse(n, `expected key-value pairs, such as "name: value"`)
		return nil
	}
	return yamlfile.Walk{File: d.file, Follow: d.follow, Refuse: d.refuse}.Entries(n)
}

func (d *decoder) value(n *yaml.Node, to reflect.Value) {
	n = d.follow(n)
	switch {
	case n == nil, yamlfile.IsNull(n):
	case to.Kind() == reflect.Pointer:
		to.Set(reflect.New(to.Type().Elem()))
		d.scalar(n, to.Elem())
	case to.Kind() == reflect.Struct:
		d.object(n, to)
	case to.Kind() == reflect.Map:
		d.pairs(n, to)
	case to.Kind() == reflect.Slice:
		d.list(n, to)
	case to.Type() == reflect.TypeFor[Several]() && n.Kind == yaml.SequenceNode:
		var all []string
		d.list(n, reflect.ValueOf(&all).Elem())
		to.SetString(strings.Join(all, "+"))
	default:
		d.scalar(n, to)
	}
}

func (d *decoder) object(n *yaml.Node, to reflect.Value) {
	fields := fieldsOf(to.Type())
	for _, e := range d.entries(n) {
		f, known := fields[e.Key.Value]
		if !known {
			d.refuseKey(e.Key)
			return
		}
		if e.Key.Value == "range" && e.Value.Kind == yaml.SequenceNode {
			d.refuse(e.Value, "range is a list, but %s", lease.ErrSeveralRanges)
		}
		d.value(e.Value, to.FieldByIndex(f.Index))
	}
}

func (d *decoder) refuseKey(key *yaml.Node) {
	if d.mistake != nil {
		return
	}
	d.refuse(key, "unknown key %q", key.Value)
	switch near := textfile.Nearest(key.Value, fileKeys()); near {
	case "":
		d.mistake.Hint = "run lpmos config reference to list all keys"
	case key.Value:
		d.mistake.Text = fmt.Sprintf("key %q is not valid at this level", key.Value)
		d.mistake.Hint = "run lpmos config reference to see where each key belongs"
	default:
		d.mistake.Hint = fmt.Sprintf("did you mean %q?", near)
	}
}

func (d *decoder) pairs(n *yaml.Node, to reflect.Value) {
	to.Set(reflect.MakeMap(to.Type()))
	for _, e := range d.entries(n) {
		key, value := reflect.New(to.Type().Key()).Elem(), reflect.New(to.Type().Elem()).Elem()
		d.value(e.Key, key)
		d.value(e.Value, value)
		to.SetMapIndex(key, value)
	}
}

// list also takes one text in place of a list of them, and splits it at its commas.
func (d *decoder) list(n *yaml.Node, to reflect.Value) {
	switch {
	case n.Kind == yaml.SequenceNode:
		to.Set(reflect.MakeSlice(to.Type(), len(n.Content), len(n.Content)))
		for i, item := range n.Content {
			d.value(item, to.Index(i))
		}
	case n.Kind == yaml.ScalarNode && to.Type().Elem().Kind() == reflect.String:
		items := strings.Split(n.Value, ",")
		for i := range items {
			items[i] = strings.TrimSpace(items[i])
		}
		to.Set(reflect.ValueOf(items))
	default:
		d.refuse(n, `expected a list, with each item on its own line after "- "`)
	}
}

func (d *decoder) scalar(n *yaml.Node, to reflect.Value) {
	shown := strconv.Quote(n.Value)
	switch n.Kind {
	case yaml.SequenceNode:
		shown = "a list"
	case yaml.MappingNode:
		shown = "a mapping"
	}
	var err error
	switch p := to.Addr().Interface().(type) {
	case *time.Duration:
		*p, err = time.ParseDuration(n.Value)
		if err != nil {
			d.refuse(n, "expected a duration such as 90s, 10m or 2h, got %s", shown)
		}
	case *int:
		var isNumber bool
		*p, isNumber = numberOf(n)
		if !isNumber {
			d.refuse(n, "expected a number, got %s", shown)
		}
	case *bool:
		*p = strings.EqualFold(n.Value, "true")
		if !*p && !strings.EqualFold(n.Value, "false") {
			d.refuse(n, "expected true or false, got %s", shown)
		}
	default:
		to.SetString(n.Value)
		if n.Kind != yaml.ScalarNode {
			d.refuse(n, "expected a string, got %s", shown)
		}
	}
}

// numberOf takes what released versions took: YAML's notations, and numbers in quotes or with a fraction.
func numberOf(n *yaml.Node) (number int, ok bool) {
	if n.ShortTag() == "!!int" {
		err := n.Decode(&number)
		return number, err == nil
	}
	fraction, err := strconv.ParseFloat(strings.ReplaceAll(n.Value, "_", ""), 64)
	return int(fraction), err == nil && math.Abs(fraction) < math.MaxInt64
}
