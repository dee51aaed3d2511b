package iso9660

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Added is a file to add to an image.
type Added struct{ Name, Text string }

// With returns the image with more files in its root directory, and its size. Nothing is copied:
// the root directory is written again after the end of the image, and the files behind that.
// It needs Rock Ridge, whose names Linux goes by.
func (i *Image) With(files []Added) (io.ReaderAt, int64, error) {
	if i.names != rockRidge {
		return nil, 0, errors.New("iso9660: files can only be added to images with Rock Ridge names")
	}
	from, size := i.root.parts[0].from, i.root.parts[0].size
	if size <= 0 || size > maxFolder {
		return nil, 0, fmt.Errorf("iso9660: invalid root directory size of %d bytes", size)
	}
	folder := make([]byte, size)
	if err := i.readAt(folder, from); err != nil {
		return nil, 0, err
	}
	self, ok := parseRecord(folder)
	if !ok {
		return nil, 0, errors.New("iso9660: the root directory is damaged")
	}
	date := bytes.Clone(folder[18:25])

	start := (i.size + sectorBytes - 1) / sectorBytes // of the new root directory
	var records [][]byte
	for n, f := range files {
		records = append(records, newRecord(fmt.Sprintf("LPMOS%d.;1", n), f, date, i.skip))
	}
	folder = appendRecords(folder, records)
	next := start + int64(len(folder))/sectorBytes
	var tail bytes.Buffer
	for n, f := range files {
		setExtent(records[n], next, int64(len(f.Text)))
		tail.WriteString(f.Text)
		tail.Write(make([]byte, -len(f.Text)&(sectorBytes-1)))
		next = start + int64(len(folder)+tail.Len())/sectorBytes
	}
	setExtent(folder, start, int64(len(folder)))
	if above := int(folder[0]); self.id == "\x00" && above < len(folder) {
		setExtent(folder[above:], start, int64(len(folder))) // the root is its own parent
	}

	descriptor := make([]byte, sectorBytes)
	if err := i.readAt(descriptor, firstVolume*sectorBytes); err != nil {
		return nil, 0, err
	}
	setExtent(descriptor[156:], start, int64(len(folder)))
	both32(descriptor[80:], uint32(next))
	return Join(
		Piece{io.NewSectionReader(i.r, 0, firstVolume*sectorBytes), firstVolume * sectorBytes},
		Text(string(descriptor)),
		Piece{io.NewSectionReader(i.r, (firstVolume+1)*sectorBytes, i.size), i.size - (firstVolume+1)*sectorBytes},
		Text(strings.Repeat("\x00", int(start*sectorBytes-i.size))),
		Text(string(folder)+tail.String()))
}

// newRecord is the record of a file whose place is not known yet.
func newRecord(id string, f Added, date []byte, skip int) []byte {
	name := f.Name[:min(len(f.Name), 128)] // a record has 255 bytes at most
	b := make([]byte, 33, 255)
	copy(b[18:], date)
	b[28], b[31], b[32] = 1, 1, byte(len(id)) // the first volume of a set
	b = append(b, id...)
	if len(b)%2 != 0 {
		b = append(b, 0)
	}
	b = append(b, make([]byte, skip)...)
	px := make([]byte, 36)
	copy(px, "PX\x24\x01")
	both32(px[4:], 0o100444)
	both32(px[12:], 1)
	b = append(b, px...)
	b = append(b, 'N', 'M', byte(5+len(name)), 1, 0)
	b = append(b, name...)
	if len(b)%2 != 0 {
		b = append(b, 0)
	}
	b[0] = byte(len(b))
	return b
}

// appendRecords appends records to a directory without crossing sector boundaries. The records
// then alias the directory's bytes.
func appendRecords(folder []byte, records [][]byte) []byte {
	end := 0
	for at := 0; at < len(folder); {
		if size := int(folder[at]); size > 0 {
			at += size
			end = at
			continue
		}
		at = (at/sectorBytes + 1) * sectorBytes
	}
	places := make([]int, len(records))
	for n, r := range records {
		if end/sectorBytes != (end+len(r)-1)/sectorBytes {
			end = (end/sectorBytes + 1) * sectorBytes
		}
		places[n] = end
		end += len(r)
	}
	for len(folder) < end {
		folder = append(folder, make([]byte, sectorBytes)...)
	}
	for n, r := range records {
		copy(folder[places[n]:], r)
		records[n] = folder[places[n] : places[n]+len(r)]
	}
	return folder
}

// setExtent says in a record where its bytes are.
func setExtent(record []byte, sector, size int64) {
	both32(record[2:], uint32(sector))
	both32(record[10:], uint32(size))
}

// both32 writes a number in both orders of bytes (ECMA-119 7.3.3).
func both32(b []byte, v uint32) {
	binary.LittleEndian.PutUint32(b, v)
	binary.BigEndian.PutUint32(b[4:], v)
}

// Piece is a part of something longer.
type Piece struct {
	io.ReaderAt
	Size int64
}

// Text is a piece that is in memory.
func Text(s string) Piece { return Piece{strings.NewReader(s), int64(len(s))} }

// Join concatenates pieces and returns the total size.
func Join(pieces ...Piece) (io.ReaderAt, int64, error) {
	j, size := joined(pieces), int64(0)
	for _, p := range pieces {
		if p.Size < 0 {
			return nil, 0, errors.New("iso9660: negative length")
		}
		size += p.Size
	}
	return j, size, nil
}

type joined []Piece

// ReadAt implements io.ReaderAt.
func (j joined) ReadAt(b []byte, at int64) (n int, err error) {
	for _, p := range j {
		if at >= p.Size {
			at -= p.Size
			continue
		}
		want := b[n:min(int64(len(b)), int64(n)+p.Size-at)]
		got, err := p.ReaderAt.ReadAt(want, at)
		n += got
		if got < len(want) {
			if err == nil || err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return n, err
		}
		if n == len(b) {
			return n, nil
		}
		at = 0
	}
	return n, io.EOF
}
