package consensus

import (
	"bytes"
	"testing"
)

// A frame is read whole or not at all, and never beyond its limit.
func FuzzFrames(f *testing.F) {
	f.Add([]byte{0, 0, 0, 3, 'a', 'b', 'c'}, uint32(16))
	f.Add([]byte{0xff, 0xff, 0xff, 0xff, 1}, uint32(1<<20))
	f.Fuzz(func(t *testing.T, b []byte, limit uint32) {
		frame, err := readFrame(bytes.NewReader(b), limit)
		if err == nil && (len(frame) > int(limit) || !bytes.HasPrefix(b, appendFrame(nil, frame))) {
			t.Fatalf("%q became the frame %q", b, frame)
		}
	})
}
