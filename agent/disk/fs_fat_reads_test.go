package disk

import (
	"bytes"
	"io"
	"testing"
)

type readCounter struct {
	io.ReaderAt
	reads int
}

func (r *readCounter) ReadAt(p []byte, off int64) (int, error) {
	r.reads++
	return r.ReaderAt.ReadAt(p, off)
}

func TestTheEndOfALargeFATFileTakesFewReads(t *testing.T) {
	const size, offset = 16 << 20, 4 << 20
	volume, err := MakeFAT(size, 512, 0, "ESP", 1, []File{{Name: "grubx64.efi", Data: append(make([]byte, offset), "sbat"...)}})
	if err != nil {
		t.Fatal(err)
	}
	counter := &readCounter{ReaderAt: bytes.NewReader(volume)}
	fat, err := Open(counter, 0, size).FAT()
	if err != nil {
		t.Fatal(err)
	}
	got, err := fat.ReadRange("grubx64.efi", offset, 4)
	if err != nil || string(got) != "sbat" || counter.reads > 100 {
		t.Errorf("FAT%d: got %q in %d reads: %v", fat.kind, got, counter.reads, err)
	}
}
