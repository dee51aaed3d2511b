package imagecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/images/diskfile"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Upload is the import of a local file.
type Upload struct {
	Order    types.ImageOrder
	Progress io.Writer                     // a terminal, or nil
	Log      func(format string, a ...any) // if nil, messages go to Progress
	Compress bool                          // spend CPU time to send less
}

// Send imports a file. A raw disk that is mostly holes is sent as a qcow2, so that neither side spends time on them.
// The digest is the same. The node needs a temporary copy of a qcow2, but not of a raw disk.
func (u Upload) Send(ctx context.Context, c *client.Client, f *os.File) (types.Image, error) {
	info, err := f.Stat()
	if err != nil {
		return types.Image{}, fmt.Errorf("cannot read image: %w", err)
	}
	terminal, size := cmp.Or(u.Progress, io.Discard), info.Size()
	defer func() { _, _ = fmt.Fprint(terminal, cli.ClearLine) }()
	if !info.Mode().IsRegular() {
		return c.UploadImage(ctx, u.Order, io.TeeReader(f, &progressLine{out: terminal}))
	}
	raw := images.ExamineRaw(f)
	if raw != nil && raw.DataBytes() <= size/2 {
		disk := steadyFile{f, info, &progressLine{out: terminal, total: raw.DataBytes()}}
		img, err := u.stream(ctx, c, resized{info, diskfile.Qcow2Bytes(len(raw.Clusters))}, func(w io.Writer) error {
			return diskfile.WriteQcow2(w, disk, size, raw.Clusters)
		})
		refusal, isRefused := errors.AsType[*client.Error](err)
		isAboutData := isRefused && refusal.Status == http.StatusBadRequest && len(refusal.Errors) == 0
		if isAboutData && u.Order.SHA256+u.Order.SHA512 != "" {
			return img, &cli.Hinted{Err: err, Hint: f.Name() + " was sent without its holes, so its checksum is that of the raw disk"}
		}
		if client.StatusOf(err) != http.StatusInsufficientStorage {
			return img, err
		}
		const retrying = "the node is low on disk space; retrying with a slower upload that needs no temporary copy"
		if u.Log != nil {
			u.Log(retrying)
		} else {
			_, _ = fmt.Fprintln(terminal, cli.ClearLine+retrying)
		}
	}
	return u.stream(ctx, c, info, func(w io.Writer) error {
		whole := io.NewSectionReader(steadyFile{f, info, &progressLine{out: terminal, total: size}}, 0, size)
		_, err := io.CopyBuffer(w, whole, make([]byte, 1<<20))
		return err
	})
}

// stream imports the file that write produces, and info describes.
func (u Upload) stream(ctx context.Context, c *client.Client, info fs.FileInfo, write func(io.Writer) error) (types.Image, error) {
	r, w := io.Pipe()
	var body io.Reader = sizedBody{r, info}
	if u.Compress {
		body, write = r, compressed(write)
	}
	written := make(chan error, 1)
	go func() {
		err := write(w)
		w.CloseWithError(err)
		written <- err
	}()
	img, err := c.UploadImage(ctx, u.Order, body)
	_ = r.Close()
	if readErr := <-written; readErr != nil && !errors.Is(readErr, io.ErrClosedPipe) {
		return img, fmt.Errorf("cannot read image: %w", readErr)
	}
	return img, err
}

func compressed(write func(io.Writer) error) func(io.Writer) error {
	return func(w io.Writer) error {
		packer, err := zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest))
		if err != nil {
			return err
		}
		return cmp.Or(write(packer), packer.Close())
	}
}

// sizedBody has the client announce a size, so the node can refuse early, and converts a qcow2 while it arrives.
type sizedBody struct {
	io.Reader
	info fs.FileInfo
}

func (b sizedBody) Stat() (fs.FileInfo, error) { return b.info, nil }

type resized struct {
	fs.FileInfo
	size int64
}

func (r resized) Size() int64 { return r.size }

// steadyFile fails once its file has changed, because the node would get a mix of old and new data.
type steadyFile struct {
	file     *os.File
	before   fs.FileInfo
	progress *progressLine
}

func (s steadyFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := s.file.ReadAt(p, off)
	now, statErr := s.file.Stat()
	if statErr != nil {
		return 0, statErr
	}
	if now.Size() != s.before.Size() || !now.ModTime().Equal(s.before.ModTime()) {
		return 0, fmt.Errorf("%s changed during the upload; stop the program that writes to it, and try again", s.file.Name())
	}
	_, _ = s.progress.Write(p[:n])
	return n, err
}

// progressLine counts the bytes that are written to it, and shows them five times a second and at the end.
type progressLine struct {
	out         io.Writer
	sent, total int64
	shownAt     time.Time
}

func (l *progressLine) Write(p []byte) (int, error) {
	l.sent += int64(len(p))
	if time.Since(l.shownAt) >= 200*time.Millisecond || l.sent == l.total {
		l.shownAt = time.Now()
		_, _ = fmt.Fprint(l.out, cli.ClearLine+cli.Transferred(uint64(l.sent), uint64(l.total))+" sent")
	}
	return len(p), nil
}
