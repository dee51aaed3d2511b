package bootfile

import (
	"bytes"
	"io"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// packedSuffix marks a boot file that is embedded compressed.
const packedSuffix = ".zst"

// zstdFile decompresses into memory on the first read, so it costs nothing if unused or copied to
// disk.
type zstdFile struct {
	from io.ReaderAt
	size int64 // packed

	once  sync.Once
	whole *bytes.Reader
	err   error
}

// ReadAt reads from the decompressed file.
func (p *zstdFile) ReadAt(b []byte, at int64) (int, error) {
	p.once.Do(func() {
		var whole bytes.Buffer
		_, p.err = p.WriteTo(&whole)
		p.whole = bytes.NewReader(whole.Bytes())
	})
	if p.err != nil {
		return 0, p.err
	}
	return p.whole.ReadAt(b, at)
}

// WriteTo unpacks the file.
func (p *zstdFile) WriteTo(w io.Writer) (int64, error) {
	r, err := zstd.NewReader(io.NewSectionReader(p.from, 0, p.size), zstd.WithDecoderConcurrency(1))
	if err != nil {
		return 0, err
	}
	defer r.Close()
	return r.WriteTo(w)
}
