package initramfs

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"

	"github.com/klauspost/compress/zstd"
)

// ReadFile returns the first file that matches name (path.Match) in an archive that WriteZstd has written.
func ReadFile(packed io.Reader, name string) ([]byte, error) {
	r, err := zstd.NewReader(packed, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	defer r.Close()
	data, err := find(r, name)
	if err != nil {
		return nil, fmt.Errorf("read %s from the initramfs: %w", name, err)
	}
	return data, nil
}

func find(r io.Reader, wanted string) ([]byte, error) {
	for {
		name, data, err := next(r)
		if err != nil {
			return nil, err
		}
		if matches, _ := path.Match(wanted, name); matches {
			return data, nil
		}
	}
}

// CopyModules adds the kernel modules of an uncompressed archive, under the names that they have there.
func (a *Archive) CopyModules(from io.Reader) error {
	for {
		name, data, err := next(from)
		switch {
		case err != nil:
			return err
		case name == "TRAILER!!!":
			return nil
		case strings.HasSuffix(name, ".ko"), strings.HasSuffix(name, ".ko.xz"):
			a.File(name, 0o644, data)
		}
	}
}

// next reads one entry of an archive.
func next(r io.Reader) (name string, data []byte, err error) {
	var header [110]byte
	_, err = io.ReadFull(r, header[:])
	size, badSize := strconv.ParseUint(string(header[54:62]), 16, 31)
	nameSize, badName := strconv.ParseUint(string(header[94:102]), 16, 12)
	if err := cmp.Or(err, badSize, badName); err != nil {
		return "", nil, err
	}
	paddedName := make([]byte, (len(header)+int(nameSize)+3)&^3-len(header))
	var content bytes.Buffer
	_, nameErr := io.ReadFull(r, paddedName)
	_, dataErr := io.CopyN(&content, r, int64(size+3)&^3)
	if err := cmp.Or(nameErr, dataErr); err != nil {
		return "", nil, err
	}
	return strings.TrimRight(string(paddedName), "\x00"), content.Bytes()[:size], nil
}
