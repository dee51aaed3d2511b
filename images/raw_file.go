package images

import (
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"syscall"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/diskfile"
	"github.com/lpmos/lpmos/images/internal/codec"
	"github.com/lpmos/lpmos/images/internal/inspect"
)

// RawFile describes a local file that Import would store byte for byte, and says where its holes are.
type RawFile struct {
	Size int64
	// Clusters has the offset of each piece of diskfile.ClusterBytes that may hold data, in ascending order.
	Clusters []int64
	sector   int
}

// ExamineRaw returns nil for a file that Import would unpack, trim, pad or refuse, and for a device or a pipe.
// Otherwise it moves the file's offset.
func ExamineRaw(f *os.File) *RawFile {
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Size() > diskfile.MaxWriteBytes {
		return nil
	}
	size := info.Size()
	head, footer := make([]byte, min(size, wire.ChunkBytes)), make([]byte, vhdFooter)
	_, headErr := f.ReadAt(head, 0)
	_, footerErr := f.ReadAt(footer, size-vhdFooter)
	geometry, tableErr := inspect.Head(head)
	switch {
	case errors.Join(headErr, footerErr, tableErr, refuseForeign(head, false)) != nil:
	case codec.Detect(head) != codec.None, codec.IsSkippable(head), isTar(head), isZip(head), diskfile.Detect(head) != "":
	case diskfile.FixedVHD(footer, uint64(size-vhdFooter)):
	case size%int64(geometry.Sector) != 0, uint64(size) < geometry.MinBytes:
	default:
		return &RawFile{Size: size, Clusters: dataClusters(f, size), sector: geometry.Sector}
	}
	return nil
}

// dataClusters leaves out only the clusters that the filesystem reports as holes. Only Linux is asked: Windows has no
// SEEK_DATA, and that of macOS has skipped data.
func dataClusters(f io.Seeker, size int64) (clusters []int64) {
	const seekData = 3
	for off := int64(0); off < size; off += diskfile.ClusterBytes {
		if runtime.GOOS == "linux" {
			data, err := f.Seek(off, seekData)
			if errors.Is(err, syscall.ENXIO) || (err == nil && data >= size) { // no more data
				break
			}
			if err == nil {
				off = max(off, data-data%diskfile.ClusterBytes)
			}
		}
		clusters = append(clusters, off)
	}
	return clusters
}

// DataBytes returns the size of the file without its holes.
func (r *RawFile) DataBytes() (n int64) {
	for _, off := range r.Clusters {
		n += min(diskfile.ClusterBytes, r.Size-off)
	}
	return n
}

// Digest returns what Import would for the file, without reading its holes.
func (r *RawFile) Digest(f io.ReaderAt) (string, error) {
	m := wire.Manifest{Version: 1, SizeBytes: uint64(r.Size), ChunkBytes: wire.ChunkBytes, SectorBytes: r.sector,
		Chunks: make([]string, (r.Size+wire.ChunkBytes-1)/wire.ChunkBytes)}
	buf, previous := make([]byte, wire.ChunkBytes), -1
	for _, off := range r.Clusters {
		index := int(off / wire.ChunkBytes)
		if index == previous {
			continue
		}
		chunk := buf[:m.ChunkLen(index)]
		if _, err := f.ReadAt(chunk, int64(index)*wire.ChunkBytes); err != nil {
			return "", fmt.Errorf("cannot read image: %w", err)
		}
		m.Chunks[index] = chunkName(chunk)
		previous = index
	}
	return m.Digest(), nil
}
