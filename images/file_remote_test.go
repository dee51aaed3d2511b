package images

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestARemoteImageIsCheckedAgainstItsDigest(t *testing.T) {
	t.Parallel()
	s := openStore(t, t.TempDir())
	raw := diskImage(3*wire.ChunkBytes, 1)
	m, digest := mustImport(t, s, raw)
	_, other := mustImport(t, s, diskImage(3*wire.ChunkBytes, 2))
	instead := map[string]string{}
	get := func(path string) (io.ReadCloser, error) {
		if instead[path] != "" {
			path = instead[path]
		}
		answer := httptest.NewRecorder()
		s.Handler().ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/"+path, nil))
		return answer.Result().Body, nil
	}
	r, err := OpenRemote(digest, get)
	if err != nil {
		t.Fatal(err)
	}
	got := make([]byte, 1024)
	const across = 2*wire.ChunkBytes - 512
	held, err := r.Read(got, across)
	if !held || err != nil || !bytes.Equal(got, raw[across:across+1024]) || r.Size() != int64(len(raw)) {
		t.Errorf("a read across two chunks gave other bytes: %v, %v", held, err)
	}
	held, err = r.Read(got, wire.ChunkBytes)
	if held || err != nil {
		t.Errorf("a read of zeros: %v, %v", held, err)
	}

	instead["chunk/"+m.Chunks[0]] = "chunk/" + m.Chunks[2]
	_, err = r.Read(got, 0)
	if !errors.Is(err, ErrCorrupt) {
		t.Errorf("another chunk: %v", err)
	}
	instead["manifest/"+digest] = "manifest/" + other
	_, err = OpenRemote(digest, get)
	if !errors.Is(err, ErrCorrupt) {
		t.Errorf("another manifest: %v", err)
	}
}
