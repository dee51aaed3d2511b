package fastjson

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"reflect"
	"testing"
	"time"
)

type Inner struct {
	Name string `json:"name,omitempty"`
	Size uint16 `json:"size"`
}

type sample struct {
	ID string `json:"id"`
	Inner
	Hidden string `json:"-"`
	NoTag  int8
	On     bool              `json:"on,omitempty"`
	Speed  float64           `json:"speed,omitempty"`
	At     time.Time         `json:"at,omitzero"`
	Count  *int64            `json:"count,omitempty"`
	Parts  []Inner           `json:"parts"`
	Rows   [][]*Inner        `json:"rows,omitempty"`
	Bytes  []byte            `json:"bytes,omitempty"`
	Labels map[string]string `json:"labels,omitempty"`
	Net    netip.Prefix      `json:"net,omitzero"`
	Raw    json.RawMessage   `json:"raw,omitempty"`
	Next   *sample           `json:"next,omitempty"`
	Twice  *struct {
		Inner
		Other string `json:"name"`
	} `json:"twice,omitempty"`
	Quoted *struct {
		N int `json:"n,string"`
	} `json:"quoted,omitempty"`
}

// written are texts as json.Marshal makes them.
var written = []string{
	`{"id":"","size":0,"NoTag":0,"parts":null}`,
	`{"id":"a","name":"é\n\"]","size":65535,"NoTag":-128,"on":true,"speed":1.5e-7,"at":"2026-01-01T00:00:00.5Z","count":-9,"parts":[]}`,
	`{"id":"b","parts":[{"name":"x","size":1},{"size":2}],"rows":[[null,{"size":3}],[],null],"bytes":"AAE=","labels":{"a}":"b\\"},"net":"10.0.0.0/8"}`,
	`{"raw":{"a":[1,"}"]},"next":{"id":"c","next":{"size":4}},"twice":{"size":1,"name":"outer"},"quoted":{"n":"5"}}`,
}

func TestWhatEncodingJSONWritesNeedsNoSecondReading(t *testing.T) {
	t.Parallel()
	var d Decoder
	for _, text := range written {
		if !d.read([]byte(text), reflect.ValueOf(new(sample)).Elem()) {
			t.Errorf("%s is left to encoding/json", text)
		}
	}
}

func TestEqualSlicesAreSharedAndHaveNoRoomToGrow(t *testing.T) {
	t.Parallel()
	var d Decoder
	var lists [][]Inner
	for range 2 {
		text := []byte(`{"parts":[{"name":"x"},{"size":2},{"size":3}]}`)
		v, err := Decode[sample](&d, text)
		if err != nil {
			t.Fatal(err)
		}
		clear(text) // the caller may use its buffer again
		lists = append(lists, v.Parts)
	}
	if &lists[0][0] != &lists[1][0] || cap(lists[1]) != 3 || lists[1][0].Name != "x" {
		t.Errorf("got %v at %p, and %v at %p with room for %d", lists[0], lists[0], lists[1], lists[1], cap(lists[1]))
	}
}

// FuzzDecode reads two texts with one decoder, since what it remembers of the first must not change the second.
func FuzzDecode(f *testing.F) {
	others := []string{``, `null`, ` {"id": "a"}`, `{"id":"a"}x`, `{"id":"a",}`, `{,"id":"a"}`, `{"ID":"a"}`, `{"size":1,"id":"a"}`, `{"id":"a","id":"b"}`, `{"new":1}`,
		`{"id":null}`, `{"id":1}`, "{\"id\":\"\xff\"}", "{\"id\":\"\t\"}", `{"size":65536}`, `{"size":01}`, `{"size":-0}`, `{"size":1.0}`, `{"NoTag":128}`, `{"NoTag":-}`,
		`{"on":truefalse}`, `{"at":null}`, `{"at":"today"}`, `{"count": null}`, `{"parts":[{"size":1},]}`, `{"parts":[{"size":1}{"size":2}]}`, `{"parts":[{},{}]}`, `{"parts":[{"name":"x"`,
		`{"rows":[[ null]]}`, `{"raw":null}`, `{"raw":}`, `{"labels":{"a":"\`}
	for _, first := range written {
		for _, second := range append(others, written...) {
			f.Add(first, second)
		}
	}
	f.Fuzz(func(t *testing.T, first, second string) {
		var d Decoder
		texts := []string{first, second, first}
		got, errs := make([]*sample, len(texts)), make([]error, len(texts))
		for i, text := range texts {
			got[i], errs[i] = Decode[sample](&d, []byte(text))
		}
		for i, text := range texts {
			want := new(sample)
			err := json.Unmarshal([]byte(text), want)
			if fmt.Sprint(err) != fmt.Sprint(errs[i]) || !reflect.DeepEqual(got[i], want) {
				t.Fatalf("%q gives %+v, %v; encoding/json gives %+v, %v", text, got[i], errs[i], want, err)
			}
		}
	})
}
