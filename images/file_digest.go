package images

import (
	"errors"
	"io"

	"github.com/lpmos/lpmos/agent/wire"
)

// FileDigest returns what ImportFile would, without storing anything.
func FileDigest(r io.Reader) (digest string, size uint64, err error) {
	m := wire.Manifest{Version: 1, ChunkBytes: wire.ChunkBytes, SectorBytes: fileSector}
	filled := &filler{r: r}
	buf := buffers.Get().(*[wire.ChunkBytes]byte)
	defer buffers.Put(buf)
	for {
		n, err := io.ReadFull(filled, buf[:])
		if n > 0 {
			m.SizeBytes += uint64(n)
			m.Chunks = append(m.Chunks, chunkName(buf[:n]))
		}
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return m.Digest(), filled.n, nil
		}
		if err != nil {
			return "", 0, err
		}
	}
}
