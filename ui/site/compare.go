package site

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// Difference is a field that differs. From is empty if it is added, and To if it is cleared.
type Difference struct {
	Field string `json:"field" doc:"Field path, such as labels.rack"`
	From  string `json:"from,omitempty"`
	To    string `json:"to,omitempty"`
}

// hidden are the keys whose values may hold secrets.
var hidden = []string{"user_data", "network_config", "args", "script", "answers"}

// Compare lists the fields in which two objects of one type differ. It never shows a secret, nor a text
// that may hold one. References differ if their values do.
func Compare[T any](from, to T) []Difference {
	return compare("", reflect.ValueOf(from), reflect.ValueOf(to))
}

func compare(path string, from, to reflect.Value) (all []Difference) {
	if reflect.DeepEqual(from.Interface(), to.Interface()) {
		return nil
	}
	switch was := from.Interface().(type) {
	case *Reference:
		return compareSecrets(path, was, to.Interface().(*Reference))
	case []string:
		return compareLists(path, was, to.Interface().([]string))
	case map[string]string:
		return comparePairs(path, was, to.Interface().(map[string]string))
	}
	switch {
	case from.Kind() == reflect.Pointer && from.Type().Elem().Kind() == reflect.Struct:
		all = compare(path, orZero(from), orZero(to))
		if len(all) == 0 && from.IsNil() != to.IsNil() {
			all = []Difference{{path, shown(from), shown(to)}}
		}
	case from.Kind() == reflect.Struct:
		for _, k := range keysOf(from.Type()) {
			all = append(all, compare(strings.TrimPrefix(path+"."+k.name, "."), k.in(from), k.in(to))...)
		}
	case from.Kind() == reflect.Slice:
		for i := range max(from.Len(), to.Len()) {
			all = append(all, compare(Item(path, i), itemOrZero(from, i), itemOrZero(to, i))...)
		}
	case isHidden(path):
		all = []Difference{compareHidden(path, from.String(), to.String())}
	default:
		all = []Difference{{path, shown(from), shown(to)}}
	}
	return all
}

func isHidden(path string) bool {
	top, _, _ := strings.Cut(path, "[")
	return slices.Contains(hidden, top) && !strings.HasSuffix(path, ".name")
}

func orZero(pointer reflect.Value) reflect.Value {
	if pointer.IsNil() {
		return reflect.Zero(pointer.Type().Elem())
	}
	return pointer.Elem()
}

func itemOrZero(list reflect.Value, i int) reflect.Value {
	if i >= list.Len() {
		return reflect.Zero(list.Type().Elem())
	}
	return list.Index(i)
}

func shown(v reflect.Value) string {
	switch {
	case v.IsZero():
		return ""
	case reflect.Indirect(v).Kind() == reflect.Struct:
		return "{}"
	}
	return fmt.Sprint(reflect.Indirect(v).Interface())
}

func compareSecrets(path string, from, to *Reference) []Difference {
	switch {
	case from == nil:
		return []Difference{{path, "", "(secret)"}}
	case to == nil:
		return []Difference{{path, "(secret)", ""}}
	case from.Value == to.Value:
		return nil
	}
	return []Difference{{path, "(secret)", "(new secret)"}}
}

// compareHidden says where two texts part, and no more.
func compareHidden(path, from, to string) Difference {
	was, is := slices.Collect(strings.Lines(from)), slices.Collect(strings.Lines(to))
	d := Difference{Field: path}
	if from != "" {
		d.From = "(" + lineCount(was) + ")"
	}
	same := 0
	for same < min(len(was), len(is)) && was[same] == is[same] {
		same++
	}
	if from != "" && to != "" {
		d.To = fmt.Sprintf("(%s, first difference on line %d)", lineCount(is), same+1)
	} else if to != "" {
		d.To = "(" + lineCount(is) + ")"
	}
	return d
}

func lineCount(lines []string) string {
	if len(lines) == 1 {
		return "1 line"
	}
	return fmt.Sprintf("%d lines", len(lines))
}

// compareLists shows short lists whole, and of SSH keys those that come and go.
func compareLists(path string, from, to []string) (all []Difference) {
	if slices.Equal(from, to) {
		return nil
	}
	if path != "ssh_keys" {
		return []Difference{{path, strings.Join(from, ", "), strings.Join(to, ", ")}}
	}
	for _, key := range from {
		if !slices.Contains(to, key) {
			all = append(all, Difference{Field: path, From: shortKey(key)})
		}
	}
	for _, key := range to {
		if !slices.Contains(from, key) {
			all = append(all, Difference{Field: path, To: shortKey(key)})
		}
	}
	if len(all) == 0 {
		return []Difference{{path, "(same keys)", "(reordered)"}}
	}
	return all
}

// shortKey keeps the end of the key itself, by which people tell keys apart.
func shortKey(line string) string {
	const kept = 12
	words := strings.Fields(line)
	for i, word := range words {
		if strings.HasPrefix(word, "AAAA") && len(word) > kept {
			words[i] = "…" + word[len(word)-kept:]
		}
	}
	return strings.Join(words, " ")
}

func comparePairs(path string, from, to map[string]string) (all []Difference) {
	for name, was := range from {
		if was != to[name] {
			all = append(all, Difference{path + "." + name, was, to[name]})
		}
	}
	for name, is := range to {
		if _, had := from[name]; !had {
			all = append(all, Difference{path + "." + name, "", is})
		}
	}
	slices.SortFunc(all, func(a, b Difference) int { return strings.Compare(a.Field, b.Field) })
	return all
}
