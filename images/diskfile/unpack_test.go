package diskfile

import (
	"bytes"
	"compress/flate"
	"errors"
	"io"
	"testing"

	"github.com/lpmos/lpmos/agent/inflate"
)

const testBlock = 512

// deflated compresses raw. Without end, the stream lacks its final block.
func deflated(t testing.TB, raw []byte, end bool) []byte {
	t.Helper()
	var out bytes.Buffer
	w, err := flate.NewWriter(&out, flate.DefaultCompression)
	if err != nil {
		t.Fatal(err)
	}
	finish := w.Flush
	if end {
		finish = w.Close
	}
	_, err = w.Write(raw)
	err = errors.Join(err, finish())
	if err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func TestUndeflateFallsBackForAStreamThatDoesNotEndWithItsCluster(t *testing.T) {
	t.Parallel()
	raw := bytes.Repeat([]byte("cluster "), 2*testBlock/8)
	want := raw[:testBlock]
	for _, tt := range []struct {
		name        string
		packed      []byte
		fast, valid bool
	}{
		{"exact", deflated(t, want, true), true, true},
		{"followed by the next cluster", append(deflated(t, want, true), "next"...), true, true},
		{"longer", deflated(t, raw, true), false, true},
		{"without a final block", deflated(t, want, false), false, true},
		{"shorter", deflated(t, want[1:], true), false, false},
		{"truncated", deflated(t, want, true)[:5], false, false},
	} {
		err := new(inflate.Decoder).Inflate(make([]byte, testBlock), tt.packed)
		if (err == nil) != tt.fast {
			t.Errorf("%s: the fast decoder returned %v, want success: %v", tt.name, err, tt.fast)
		}
		got := make([]byte, testBlock)
		err = undeflate(tt.packed, got)
		if (err == nil) != tt.valid {
			t.Errorf("%s: got %v, want success: %v", tt.name, err, tt.valid)
		}
		if err == nil && !bytes.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, want)
		}
	}
}

// A compressed cluster has no checksum, so only another decoder can tell that the result is right.
func FuzzUndeflate(f *testing.F) {
	raw := bytes.Repeat([]byte("cluster "), testBlock/8)
	f.Add(deflated(f, raw, true))
	f.Add(deflated(f, raw, false))
	f.Fuzz(func(t *testing.T, packed []byte) {
		got, want := make([]byte, testBlock), make([]byte, testBlock)
		if new(inflate.Decoder).Inflate(got, packed) != nil {
			return
		}
		_, err := io.ReadFull(flate.NewReader(bytes.NewReader(packed)), want)
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("got %x, but compress/flate gives %x and %v", got, want, err)
		}
	})
}
