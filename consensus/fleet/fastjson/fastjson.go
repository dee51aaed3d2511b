// Package fastjson reads back what encoding/json has written, several times as fast and into less memory.
//
// It expects no white space, and the fields of a struct under their exact names and in their order. It hands
// anything else to encoding/json, so values and errors are always those of json.Unmarshal.
package fastjson

import (
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"time"
)

// Decoder remembers the strings and slices that it has read lately, and uses them again where they recur. So
// its results share memory, and no element of their slices may be changed. The zero value is ready for one goroutine.
type Decoder struct {
	scanner
	readers map[reflect.Type]reader
}

// reader reads the next value into v, which is zero. It returns false if the text is not as expected.
type reader func(v reflect.Value) bool

// Decode is json.Unmarshal into a new T. It keeps no reference to data.
func Decode[T any](d *Decoder, data []byte) (*T, error) {
	v := new(T)
	if d.read(data, reflect.ValueOf(v).Elem()) {
		return v, nil
	}
	v = new(T)
	return v, json.Unmarshal(data, v)
}

func (d *Decoder) read(data []byte, v reflect.Value) bool {
	if d.readers == nil {
		d.readers = map[reflect.Type]reader{}
	}
	if d.readers[v.Type()] == nil {
		d.readers[v.Type()] = d.readerOf(v.Type(), nil)
	}
	d.rest = data
	ok := d.readers[v.Type()](v) && len(d.rest) == 0
	d.rest = nil
	return ok
}

// readerOf makes the reader for one place in a value. within are the types around that place.
func (d *Decoder) readerOf(t reflect.Type, within []reflect.Type) reader {
	if t == reflect.TypeFor[time.Time]() {
		return d.readTime
	}
	if readsItself(t) || slices.Contains(within, t) {
		return d.readSlowly
	}
	within = append(within, t)
	switch t.Kind() {
	case reflect.String:
		return d.readString
	case reflect.Bool:
		return d.readBool
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return d.readInt
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return d.readUint
	case reflect.Pointer:
		return d.pointerReader(t, d.readerOf(t.Elem(), within))
	case reflect.Slice:
		if t.Elem().Kind() != reflect.Uint8 { // bytes are in base64
			return d.sliceReader(t, d.readerOf(t.Elem(), within))
		}
	case reflect.Struct:
		return d.structReader(t, within)
	}
	return d.readSlowly
}

func readsItself(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return t == reflect.TypeFor[json.Number]() || p.Implements(reflect.TypeFor[json.Unmarshaler]()) || p.Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

// readSlowly leaves one value to encoding/json.
func (d *Decoder) readSlowly(v reflect.Value) bool {
	return json.Unmarshal(d.value(), v.Addr().Interface()) == nil
}

func (d *Decoder) readTime(v reflect.Value) bool {
	quoted, ok := d.plainString()
	return ok && v.Addr().Interface().(*time.Time).UnmarshalJSON(quoted) == nil
}

func (d *Decoder) readString(v reflect.Value) bool {
	quoted, ok := d.plainString()
	if !ok {
		return d.readSlowly(v)
	}
	v.SetString(d.intern(quoted[1 : len(quoted)-1]))
	return true
}

func (d *Decoder) readBool(v reflect.Value) bool {
	v.SetBool(d.take("true"))
	return v.Bool() || d.take("false")
}

func (d *Decoder) readInt(v reflect.Value) bool {
	n, err := strconv.ParseInt(string(d.integer()), 10, v.Type().Bits())
	v.SetInt(n)
	return err == nil
}

func (d *Decoder) readUint(v reflect.Value) bool {
	n, err := strconv.ParseUint(string(d.integer()), 10, v.Type().Bits())
	v.SetUint(n)
	return err == nil
}

func (d *Decoder) pointerReader(t reflect.Type, readTarget reader) reader {
	return func(v reflect.Value) bool {
		if d.take("null") {
			return true
		}
		v.Set(reflect.New(t.Elem()))
		return readTarget(v.Elem())
	}
}
