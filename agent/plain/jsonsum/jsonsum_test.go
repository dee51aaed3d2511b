package jsonsum

import (
	"bytes"
	"encoding/json"
	"testing"
)

type record struct {
	Name  string `json:"name,omitempty"`
	Count int    `json:"count,omitempty"`
}

func TestNoFlipOrTruncationChangesARecord(t *testing.T) {
	t.Parallel()
	want := record{"n1", 4747}
	text, err := Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	for bit := range 8 * len(text) {
		flipped := bytes.Clone(text)
		flipped[bit/8] ^= 1 << (bit % 8)
		for _, damaged := range [][]byte{flipped, text[:bit/8]} {
			var got record
			if Unmarshal(damaged, &got) == nil && got != want {
				t.Errorf("%s is read as %+v", damaged, got)
			}
		}
	}
}

func FuzzOldAndNewReleasesReadEachOther(f *testing.F) {
	f.Add("", 0)
	f.Add(`","crc32":"00000000`, 7)
	f.Fuzz(func(t *testing.T, name string, count int) {
		_ = Check([]byte(name)) // any text, without a panic
		plain, errPlain := json.Marshal(record{name, count})
		summed, errSummed := Marshal(record{name, count})
		if errPlain != nil || errSummed != nil {
			t.Fatal(errPlain, errSummed)
		}
		var want record
		if err := json.Unmarshal(plain, &want); err != nil {
			t.Fatal(err)
		}
		for _, read := range []func([]byte, any) error{json.Unmarshal, Unmarshal} {
			for _, text := range [][]byte{plain, summed} {
				var got record
				if err := read(text, &got); err != nil || got != want {
					t.Errorf("%s is read as %+v (%v), want %+v", text, got, err, want)
				}
			}
		}
	})
}
