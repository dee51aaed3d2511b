package capture

import (
	"archive/tar"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

// archive reads the output of tarCommand. tar.Reader alone would produce every zero of a sparse file, and those can
// have terabytes. It also refuses a map of more than 1 MiB. So it never sees that a file is sparse.
type archive struct {
	stream io.Reader
	buffer []byte

	tar     *tar.Reader // for the current file
	padding int64       // behind its data
	regions string      // the offsets and lengths of its data, with commas
}

const (
	blockBytes = 512
	// maxHeaderBytes holds a map with more regions than the largest image has blocks.
	maxHeaderBytes = 512 * mib
)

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
	return &archive{stream: endless{r}, buffer: make([]byte, 256<<10)}
}

func (a *archive) next() (*tar.Header, error) {
	if a.tar != nil {
		if _, err := io.Copy(io.Discard, a.tar); err != nil {
			return nil, err
		}
	}
	// tar.Reader does not read ahead, so only the padding lies before the next header.
	start := make([]byte, a.padding+blockBytes)
	if _, err := io.ReadFull(a.stream, start); err != nil {
		return nil, err
	}
	start, sparse, err := a.readExtendedHeader(start[a.padding:])
	if err != nil {
		return nil, err
	}
	a.tar = tar.NewReader(io.MultiReader(bytes.NewReader(start), a.stream))
	header, err := a.tar.Next()
	if err != nil {
		return nil, err
	}
	a.padding = roundUp(header.Size, blockBytes) - header.Size
	a.regions = fmt.Sprint("0,", header.Size)
	if len(sparse) > 0 {
		a.regions = sparse["map"]
		header.Name = cmp.Or(sparse["name"], header.Name)
		if header.Size, err = strconv.ParseInt(sparse["size"], 10, 64); err != nil || header.Size < 0 {
			return nil, tar.ErrHeader
		}
	}
	return header, nil
}

// readExtendedHeader takes the first block of an entry. If that starts an extended header (see pax in POSIX), it reads
// the records. It returns those about a sparse file, and the entry so far without them.
func (a *archive) readExtendedHeader(block []byte) (entry []byte, sparse map[string]string, err error) {
	const typeAt = 156
	sizeField, checksumField := block[124:136], block[148:156]
	if block[typeAt] != tar.TypeXHeader {
		return block, nil, nil
	}
	size, err := strconv.ParseInt(strings.Trim(string(sizeField), " \x00"), 8, 64)
	if err != nil || size < 0 || size > maxHeaderBytes {
		return nil, nil, tar.ErrHeader
	}
	var text strings.Builder
	if _, err := io.CopyBuffer(&text, io.LimitReader(a.stream, roundUp(size, blockBytes)), a.buffer); err != nil {
		return nil, nil, err
	}
	if int64(text.Len()) < size {
		return nil, nil, io.ErrUnexpectedEOF
	}
	var others []byte
	sparse = map[string]string{}
	for rest := text.String()[:size]; rest != ""; {
		digits, _, _ := strings.Cut(rest, " ")
		length, err := strconv.Atoi(digits)
		if err != nil || length < len(digits)+2 || length > len(rest) {
			return nil, nil, tar.ErrHeader
		}
		if pair, isSparse := strings.CutPrefix(rest[len(digits):length-1], " GNU.sparse."); isSparse {
			key, value, _ := strings.Cut(pair, "=")
			sparse[key] = value
		} else {
			others = append(others, rest[:length]...)
		}
		rest = rest[length:]
	}
	copy(sizeField, fmt.Sprintf("%011o\x00", len(others)))
	copy(checksumField, "        ")
	checksum := 0
	for _, b := range block {
		checksum += int(b)
	}
	copy(checksumField, fmt.Sprintf("%06o\x00", checksum))
	return slices.Concat(block, others, make([]byte, (blockBytes-len(others)%blockBytes)%blockBytes)), sparse, nil
}

// writeData writes the current file to w, and skips its holes.
func (a *archive) writeData(header *tar.Header, w io.WriterAt) error {
	for rest := a.regions; rest != ""; {
		var offsetText, lengthText string
		offsetText, rest, _ = strings.Cut(rest, ",")
		lengthText, rest, _ = strings.Cut(rest, ",")
		offset, offsetErr := strconv.ParseInt(offsetText, 10, 64)
		length, lengthErr := strconv.ParseInt(lengthText, 10, 64)
		if cmp.Or(offsetErr, lengthErr) != nil || offset < 0 || length < 0 || length > header.Size-offset {
			return errors.New("invalid map of a sparse file")
		}
		if err := a.copyRegion(w, a.tar, offset, length); err != nil {
			return err
		}
	}
	return nil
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
