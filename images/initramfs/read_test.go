package initramfs

import (
	"bytes"
	"testing"
)

func FuzzFind(f *testing.F) {
	f.Add([]byte("odd"), []byte("program"))
	f.Fuzz(func(t *testing.T, before, wanted []byte) {
		_, _ = find(bytes.NewReader(before), "init")
		var archive bytes.Buffer
		a := New()
		a.File("bin/init", 0o644, before)
		a.File("init", 0o755, wanted)
		_, _ = a.WriteTo(&archive)
		if got, err := find(&archive, "init"); err != nil || !bytes.Equal(got, wanted) {
			t.Errorf("found %q: %v", got, err)
		}
	})
}
