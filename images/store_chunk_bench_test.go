package images

import (
	"bytes"
	"cmp"
	stdgzip "compress/gzip"
	"crypto/sha256"
	"io"
	"os"
	"runtime"
	"testing"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/agent/inflate"
	"github.com/lpmos/lpmos/agent/wire"
)

// BenchmarkFormats compares ways to pack chunks by their size and by the processor time to
// unpack a GB, with SHA-256 for scale. RAW_IMAGE names a disk to sample in place of the test binary:
//
//	RAW_IMAGE=$PWD/build/images/debian-12.raw go test ./images -run '^$' -bench Formats
func BenchmarkFormats(b *testing.B) {
	chunks := sampleChunks(b)
	zstdWriter, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	if err != nil {
		b.Fatal(err)
	}
	zstdReader, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	if err != nil {
		b.Fatal(err)
	}
	defer zstdReader.Close()
	packZstd := func(raw []byte) ([]byte, error) { return zstdWriter.EncodeAll(raw, nil), nil }
	unpackZstd := func(dst, packed []byte) error {
		_, err := zstdReader.DecodeAll(packed, dst[:0])
		return err
	}
	packLz4 := func(raw []byte) ([]byte, error) {
		packed := make([]byte, lz4.CompressBlockBound(len(raw)))
		n, err := new(lz4.Compressor).CompressBlock(raw, packed)
		return packed[:n], err
	}
	unpackLz4 := func(dst, packed []byte) error {
		_, err := lz4.UncompressBlock(packed, dst)
		return err
	}
	for _, format := range []struct {
		name   string
		pack   func(raw []byte) ([]byte, error)
		unpack func(dst, packed []byte) error
	}{
		{"gzip-stdlib", compressMember, gunzipWith(new(stdgzip.Reader))},
		{"gzip-klauspost", compressMember, gunzipWith(new(gzip.Reader))},
		{"gzip-ours", compressMember, new(inflate.Decoder).Gunzip},
		{"zstd-klauspost", packZstd, unpackZstd},
		{"lz4", packLz4, unpackLz4},
	} {
		b.Run(format.name, func(b *testing.B) {
			dst := make([]byte, wire.ChunkBytes)
			var packed [][]byte
			size := 0
			for _, raw := range chunks {
				p, err := format.pack(raw)
				if err != nil {
					b.Fatal(err)
				}
				if err := format.unpack(dst, p); err != nil || !bytes.Equal(dst, raw) {
					b.Fatalf("a chunk did not survive packing: %v", err)
				}
				packed, size = append(packed, p), size+len(p)
			}
			timeChunks(b, packed, func(p []byte) {
				if err := format.unpack(dst, p); err != nil {
					b.Fatal(err)
				}
			})
			b.ReportMetric(100*float64(size)/float64(len(chunks)*wire.ChunkBytes), "packed-%")
		})
	}
	b.Run("sha256", func(b *testing.B) {
		timeChunks(b, chunks, func(raw []byte) { sha256.Sum256(raw) })
	})
}

// sampleChunks returns those of up to 64 evenly spaced chunks that are not all zeros.
func sampleChunks(b *testing.B) [][]byte {
	f, err := os.Open(cmp.Or(os.Getenv("RAW_IMAGE"), os.Args[0]))
	if err != nil {
		b.Fatal(err)
	}
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		b.Fatal(err)
	}
	var chunks [][]byte
	for i, n := int64(0), size/wire.ChunkBytes; i < n; i += (n + 63) / 64 {
		raw := make([]byte, wire.ChunkBytes)
		if _, err := f.ReadAt(raw, i*wire.ChunkBytes); err != nil {
			b.Fatal(err)
		}
		if !isZero(raw) {
			chunks = append(chunks, raw)
		}
	}
	if len(chunks) == 0 {
		b.Fatalf("the sample of %s holds no data", f.Name())
	}
	return chunks
}

type gzipReader interface {
	io.Reader
	Reset(io.Reader) error
}

func gunzipWith(r gzipReader) func(dst, member []byte) error {
	return func(dst, member []byte) error {
		if err := r.Reset(bytes.NewReader(member)); err != nil {
			return err
		}
		_, err := io.ReadFull(r, dst)
		return err
	}
}

// timeChunks reports the processor time that work takes for a GB of raw chunks.
func timeChunks(b *testing.B, chunks [][]byte, work func([]byte)) {
	used := func() time.Duration {
		var t unix.Timespec
		if err := unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &t); err != nil {
			b.Fatal(err)
		}
		return time.Duration(t.Nano())
	}
	runtime.GC() // or collecting what packing left would count
	start := used()
	for b.Loop() {
		for _, chunk := range chunks {
			work(chunk)
		}
	}
	gb := float64(b.N*len(chunks)) * wire.ChunkBytes / 1e9
	b.ReportMetric((used()-start).Seconds()/gb, "cpu-s/GB")
}
