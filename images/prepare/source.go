package prepare

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/images/diskfile"
	"github.com/lpmos/lpmos/images/examine"
)

// Disk is an image to be prepared.
type Disk struct {
	Size int64
	// Read fills p with the bytes at off. It may return false and leave p alone if they are all zeros.
	Read func(p []byte, off int64) (held bool, err error)
}

// OpenFile reads a raw disk or a virtual one, such as a qcow2.
func OpenFile(f *os.File) (*Disk, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, errors.New("not a regular file")
	}
	head, err := examine.ReadAt(f, 0, int(min(info.Size(), 4096)))
	if err != nil {
		return nil, err
	}
	if diskfile.Detect(head) != "" {
		virtual, err := diskfile.Open(f, info.Size())
		if err != nil {
			return nil, fmt.Errorf("the file is %w", err)
		}
		return &Disk{Size: virtual.Size, Read: virtual.Read}, nil
	}
	return &Disk{Size: info.Size(), Read: func(p []byte, off int64) (bool, error) {
		data, err := f.Seek(off, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) || err == nil && data >= off+int64(len(p)) {
			return false, nil
		}
		_, err = f.ReadAt(p, off)
		return true, err
	}}, nil
}

// ReadAt implements io.ReaderAt.
func (d *Disk) ReadAt(p []byte, off int64) (int, error) {
	if off < 0 || off >= d.Size {
		return 0, io.EOF
	}
	n := int(min(int64(len(p)), d.Size-off))
	held, err := d.Read(p[:n], off)
	if err != nil {
		return 0, err
	}
	if !held {
		clear(p[:n])
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// Save writes the disk to a new sparse raw file.
func (d *Disk) Save(ctx context.Context, name string) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(d.Size), d.copyTo(ctx, f, 0, 0, d.Size), f.Close())
}

// copyTo copies n bytes to a part of w that holds nothing yet. Zeros stay holes.
func (d *Disk) copyTo(ctx context.Context, w io.WriterAt, to, from, n int64) error {
	buf, zeros := make([]byte, mib), make([]byte, mib)
	for done := int64(0); done < n; done += mib {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		piece := buf[:min(mib, n-done)]
		held, err := d.Read(piece, from+done)
		if err != nil {
			return fmt.Errorf("cannot read the image: %w", err)
		}
		if !held || bytes.Equal(piece, zeros[:len(piece)]) {
			continue
		}
		_, err = w.WriteAt(piece, to+done)
		if err != nil {
			return err
		}
	}
	return nil
}
