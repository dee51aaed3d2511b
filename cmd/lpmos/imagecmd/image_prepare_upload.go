//go:build linux

package imagecmd

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/images/diskfile"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// upload imports the raw disk in a file. A disk that is mostly holes is sent as a qcow2, so that neither side spends
// CPU time on them. The node needs a temporary copy of a qcow2, but not of a raw disk. The digest is the same.
func (p *preparing) upload(ctx context.Context, c *client.Client, order types.ImageOrder, name string) (types.Image, error) {
	f, err := os.Open(name)
	if err != nil {
		return types.Image{}, err
	}
	defer func() { _ = f.Close() }()
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return types.Image{}, err
	}
	clusters, sparse := dataClusters(f, size)
	if sparse {
		img, err := uploadZstd(ctx, c, order, func(w io.Writer) error { return diskfile.WriteQcow2(w, f, size, clusters) })
		if client.StatusOf(err) != http.StatusInsufficientStorage {
			return img, err
		}
		p.Log("the node is low on disk space; retrying with a slower upload that needs no temporary copy")
	}
	return uploadZstd(ctx, c, order, func(w io.Writer) error {
		_, err := io.Copy(w, io.NewSectionReader(f, 0, size))
		return err
	})
}

// dataClusters returns the offsets of the qcow2 clusters in which a file has data. It returns false if the file is
// better sent raw: if more than half of it is data, or if its filesystem does not report holes.
func dataClusters(f io.Seeker, size int64) (clusters []int64, sparse bool) {
	if size > diskfile.MaxWriteBytes {
		return nil, false
	}
	for off := int64(0); off < size; off += diskfile.ClusterBytes {
		data, err := f.Seek(off, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) { // no more data
			break
		}
		if err != nil || data < off {
			return nil, false
		}
		off = data - data%diskfile.ClusterBytes
		clusters = append(clusters, off)
	}
	return clusters, int64(len(clusters))*diskfile.ClusterBytes <= size/2
}

// uploadZstd imports the file that write produces, and compresses it on the way.
func uploadZstd(ctx context.Context, c *client.Client, order types.ImageOrder, write func(io.Writer) error) (types.Image, error) {
	r, w := io.Pipe()
	defer func() { _ = r.Close() }()
	packer, err := zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest))
	if err != nil {
		return types.Image{}, err
	}
	go func() {
		err := write(packer)
		w.CloseWithError(errors.Join(err, packer.Close()))
	}()
	return c.UploadImage(ctx, order, r)
}
