package fastjson

import (
	"bytes"
	"reflect"
)

// recentSlices is how many slices are remembered for each place in a value. Most of a large snapshot is the
// same few lists of PCI devices and processor flags, which then need no parsing.
const recentSlices = 32

type recentSlice struct {
	text  []byte
	value reflect.Value
}

func (d *Decoder) sliceReader(t reflect.Type, readElement reader) reader {
	var recent [recentSlices]recentSlice
	oldest := 0
	scratch := reflect.New(t).Elem() // so that results have no spare capacity, into which two appends would write
	return func(v reflect.Value) bool {
		if d.take("null") {
			return true
		}
		for i := range recent {
			// No whole array is the beginning of another.
			if r := &recent[i]; r.text != nil && bytes.HasPrefix(d.rest, r.text) {
				d.next(len(r.text))
				v.Set(r.value)
				return true
			}
		}
		start := d.rest
		if !d.readElements(scratch, readElement) {
			return false
		}
		r := &recent[oldest]
		oldest = (oldest + 1) % len(recent)
		r.text = append(r.text[:0], start[:len(start)-len(d.rest)]...)
		r.value = reflect.MakeSlice(t, scratch.Len(), scratch.Len())
		reflect.Copy(r.value, scratch)
		v.Set(r.value)
		return true
	}
}

// readElements replaces the elements of a slice with those of the next array.
func (d *Decoder) readElements(slice reflect.Value, readElement reader) bool {
	slice.Clear()
	slice.SetLen(0)
	if !d.take("[") {
		return false
	}
	for n := 0; !d.take("]"); n++ {
		if n > 0 && !d.take(",") {
			return false
		}
		slice.Grow(1)
		slice.SetLen(n + 1)
		if !readElement(slice.Index(n)) {
			return false
		}
	}
	return true
}
