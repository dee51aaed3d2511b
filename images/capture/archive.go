package capture

import (
	"archive/tar"
	"bytes"
	"cmp"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
)

// archive reads the output of tarCommand. tar.Reader alone would produce every zero of a sparse file, and those can
// have terabytes.
type archive struct {
	stream io.Reader
	tar    *tar.Reader
	buffer []byte
}

// endless makes the end of a stream an error. An archive ends with a marker, but tar.Reader also accepts one that is
// cut off between two files.
type endless struct{ io.Reader }

func (e endless) Read(p []byte) (int, error) {
	n, err := e.Reader.Read(p)
	if errors.Is(err, io.EOF) && n < len(p) {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

func newArchive(r io.Reader) *archive {
	r = endless{r}
	return &archive{stream: r, tar: tar.NewReader(r), buffer: make([]byte, 256<<10)}
}

func (a *archive) next() (*tar.Header, error) { return a.tar.Next() }

// writeData writes the current file to w, and skips its holes.
func (a *archive) writeData(header *tar.Header, w io.WriterAt) error {
	const blockBytes = 512
	regions := header.PAXRecords["GNU.sparse.map"]
	if regions == "" {
		return a.copyRegion(w, a.tar, 0, header.Size)
	}
	// tar.Reader does not read ahead, so the stream is now at the file's first region.
	stored := int64(0)
	for pair := range slices.Chunk(strings.Split(regions, ","), 2) {
		offset, offsetErr := strconv.ParseInt(pair[0], 10, 64)
		length, lengthErr := strconv.ParseInt(pair[len(pair)-1], 10, 64)
		if cmp.Or(offsetErr, lengthErr) != nil || offset < 0 || length < 0 || length > header.Size-offset {
			return errors.New("invalid map of a sparse file")
		}
		if err := a.copyRegion(w, a.stream, offset, length); err != nil {
			return err
		}
		stored += length
	}
	a.tar = tar.NewReader(a.stream)
	_, err := io.ReadFull(a.stream, a.buffer[:roundUp(stored, blockBytes)-stored])
	return err
}

func (a *archive) copyRegion(w io.WriterAt, r io.Reader, offset, length int64) error {
	n, err := io.CopyBuffer(io.NewOffsetWriter(w, offset), io.LimitReader(r, length), a.buffer)
	if err == nil && n < length {
		return io.ErrUnexpectedEOF
	}
	return err
}

// copySparse copies so many bytes to a place that is still empty. Zeros stay holes.
func copySparse(w io.WriterAt, r io.Reader, length int64) error {
	buffer, zeros := make([]byte, 64<<10), make([]byte, 64<<10)
	for done := int64(0); done < length; done += int64(len(buffer)) {
		piece := buffer[:min(int64(len(buffer)), length-done)]
		_, err := io.ReadFull(r, piece)
		if err == nil && !bytes.Equal(piece, zeros[:len(piece)]) {
			_, err = w.WriteAt(piece, done)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
