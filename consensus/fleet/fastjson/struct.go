package fastjson

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
)

type field struct {
	key   string // its name in quotes, and a colon
	index []int
	read  reader
}

func (d *Decoder) structReader(t reflect.Type, within []reflect.Type) reader {
	fields, ok := d.addFields(nil, t, nil, within)
	if !ok {
		return d.readSlowly
	}
	return func(v reflect.Value) bool {
		if !d.take("{") {
			return false
		}
		for next := 0; !d.take("}"); next++ {
			if next > 0 && !d.take(",") {
				return false
			}
			for next < len(fields) && !d.take(fields[next].key) {
				next++ // it was omitted
			}
			if next == len(fields) || !fields[next].read(v.FieldByIndex(fields[next].index)) {
				return false
			}
		}
		return true
	}
}

// addFields appends those of t, which lies at an index of the outermost struct. It gives up where the finer
// rules of encoding/json would apply: to unusual names, two fields of one name, and embedded types other than structs.
func (d *Decoder) addFields(fields []field, t reflect.Type, at []int, within []reflect.Type) (_ []field, ok bool) {
	for f := range t.Fields() {
		tag := f.Tag.Get("json")
		if tag == "-" || !f.IsExported() && !f.Anonymous {
			continue
		}
		name, options, _ := strings.Cut(tag, ",")
		index := slices.Concat(at, f.Index)
		if f.Anonymous && name == "" && f.Type.Kind() == reflect.Struct {
			fields, ok = d.addFields(fields, f.Type, index, within)
			if !ok {
				return nil, false
			}
			continue
		}
		key := `"` + cmp.Or(name, f.Name) + `":`
		isTaken := slices.ContainsFunc(fields, func(other field) bool { return other.key == key })
		isPlain := strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_") == ""
		if f.Anonymous || isTaken || !isPlain || strings.Contains(options, "string") {
			return nil, false
		}
		fields = append(fields, field{key, index, d.readerOf(f.Type, within)})
	}
	return fields, true
}
