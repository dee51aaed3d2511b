package images

import (
	"bytes"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestFileDigestIsThatOfTheImport(t *testing.T) {
	t.Parallel()
	store, err := OpenStore(t.TempDir(), StoreOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for _, size := range []int{1, fileSector, wire.ChunkBytes, 2*wire.ChunkBytes + 1} {
		file := make([]byte, size)
		file[size-1] = 1
		want, wantSize, err := store.ImportFile(t.Context(), bytes.NewReader(file), ImportOptions{})
		if err != nil {
			t.Fatal(err)
		}
		got, gotSize, err := FileDigest(bytes.NewReader(file))
		if got != want || gotSize != wantSize || err != nil {
			t.Errorf("%d bytes: got %s, %d, %v; want %s, %d", size, got, gotSize, err, want, wantSize)
		}
	}
}
