package site

import (
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/lpmos/lpmos/agent/plain/textfile"
)

// key is a field as the file has it. Reading, writing, comparing and the schema all follow the keys.
type key struct {
	name            string
	field           reflect.StructField
	required, plain bool
}

// notInPresets are the settings that only a task can have.
var notInPresets = []string{"erase", "erase_disks", "erase_command"}

// keysByType holds the keys of every struct in a site, in order.
var keysByType = sync.OnceValue(func() map[reflect.Type][]key {
	all := map[reflect.Type][]key{}
	collectKeys(reflect.TypeFor[Site](), all)
	return all
})

func keysOf(t reflect.Type) []key { return keysByType()[t] }

func collectKeys(t reflect.Type, all map[reflect.Type][]key) {
	if t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		collectKeys(t.Elem(), all)
		return
	}
	if t.Kind() != reflect.Struct || all[t] != nil {
		return
	}
	for _, f := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		marks := strings.Split(f.Tag.Get("site"), ",")
		if name == "" || slices.Contains(marks, "wire") || slices.Contains(notInPresets, name) {
			continue
		}
		all[t] = append(all[t], key{name, f, slices.Contains(marks, "required"), slices.Contains(marks, "plain")})
		collectKeys(f.Type, all)
	}
}

func (k key) in(object reflect.Value) reflect.Value { return object.FieldByIndex(k.field.Index) }

// listField names the field that takes a list of the key's values, if it can have one.
func (k key) listField() string { return k.field.Tag.Get("list") }

// choices are the values that the key can have, or nil if it can have any.
func (k key) choices() []string {
	if list := k.field.Tag.Get("enum"); list != "" {
		return strings.Split(list, ",")
	}
	return nil
}

// unknownKey explains a key that is none of these.
func unknownKey(word string, keys []key) string {
	var names []string
	for _, k := range keys {
		names = append(names, k.name)
	}
	nearest := textfile.Nearest(strings.ToLower(word), names)
	if nearest != "" {
		return "did you mean " + nearest + "?"
	}
	return "valid keys are " + strings.Join(names, ", ")
}
