package images

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"

	"github.com/klauspost/compress/gzip"

	"github.com/lpmos/lpmos/agent/inflate"
	"github.com/lpmos/lpmos/agent/wire"
)

// gzipLevel is the trade-off between transfer size and import time; beyond 6 the gain is under one
// per cent.
const gzipLevel = 6

// chunkSet is the set of different chunks a manifest names, zeros left out.
func chunkSet(m wire.Manifest) map[string]bool {
	set := make(map[string]bool)
	for _, name := range m.Chunks {
		if name != "" {
			set[name] = true
		}
	}
	return set
}

// isZero reports whether b holds nothing but zeros.
func isZero(b []byte) bool {
	var zeros [4096]byte
	for len(b) > 0 {
		n := min(len(b), len(zeros))
		if !bytes.Equal(b[:n], zeros[:n]) {
			return false
		}
		b = b[n:]
	}
	return true
}

// chunkName is the name of raw bytes: empty for zeros.
func chunkName(raw []byte) string {
	if isZero(raw) {
		return ""
	}
	sum := sha256.Sum256(raw)
	return hex.EncodeToString(sum[:])
}

// packers are reused: each allocates more than a MiB.
var packers = sync.Pool{New: func() any {
	zw, err := gzip.NewWriterLevel(nil, gzipLevel)
	if err != nil {
		panic(err) // the level is none of gzip's
	}
	return zw
}}

// compressMember makes the gzip member (RFC 1952) of a chunk. The header holds
// no time and no name, so the same bytes give the same member.
func compressMember(raw []byte) ([]byte, error) {
	var out bytes.Buffer
	out.Grow(len(raw) / 2) // most need less
	zw := packers.Get().(*gzip.Writer)
	defer packers.Put(zw)
	zw.Reset(&out)
	if _, err := zw.Write(raw); err != nil {
		return nil, err
	}
	if err := zw.Close(); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

// verifyMember checks that r is exactly one gzip member which inflates to the
// bytes of that name.
func verifyMember(r io.Reader, name string) error {
	// The buffer is ours, so that bytes after the member can be seen: gzip
	// does not read ahead of a buffered reader.
	src := bufio.NewReaderSize(r, 64<<10)
	zr, err := gzip.NewReader(src)
	if err != nil {
		return fmt.Errorf("chunk %s: %w: %w", name, ErrCorrupt, err)
	}
	zr.Multistream(false)
	h := sha256.New()
	n, err := io.Copy(h, io.LimitReader(zr, wire.ChunkBytes+1))
	if err != nil {
		return fmt.Errorf("chunk %s: %w: %w", name, ErrCorrupt, err)
	}
	if n > wire.ChunkBytes {
		return fmt.Errorf("chunk %s: %w: exceeds the maximum chunk size", name, ErrCorrupt)
	}
	if got := hex.EncodeToString(h.Sum(nil)); got != name {
		return fmt.Errorf("chunk %s: %w: actual checksum is %s", name, ErrCorrupt, got)
	}
	if _, err := src.ReadByte(); err != io.EOF {
		return fmt.Errorf("chunk %s: %w: trailing data after the gzip member", name, ErrCorrupt)
	}
	return nil
}

var inflaters = sync.Pool{New: func() any { return new(inflate.Decoder) }}

// verifyNewMember is a faster verifyMember that needs memory for the whole chunk. It hashes the result, because
// a comparison with the source would miss a bit that flipped there after the chunk was named.
func verifyNewMember(member []byte, size int, name string) error {
	decoder := inflaters.Get().(*inflate.Decoder)
	defer inflaters.Put(decoder)
	buf := buffers.Get().(*[wire.ChunkBytes]byte)
	defer buffers.Put(buf)
	err := decoder.Gunzip(buf[:size], member)
	if err != nil {
		return fmt.Errorf("chunk %s: %w: %w", name, ErrCorrupt, err)
	}
	sum := sha256.Sum256(buf[:size])
	got := hex.EncodeToString(sum[:])
	if got != name {
		return fmt.Errorf("chunk %s: %w: actual checksum is %s", name, ErrCorrupt, got)
	}
	return nil
}

// putChunk stores the raw bytes of that name unless a good copy is there already. The caller
// holds a claim on the name and calls syncDir on its directory before a manifest references it.
func (s *Store) putChunk(name string, raw []byte) error {
	if err := s.VerifyChunk(name); err == nil {
		return nil
	}
	member, err := compressMember(raw)
	if err != nil {
		return fmt.Errorf("compress chunk: %w", err)
	}
	// What is about to be kept for years is inflated once before it counts:
	// this catches bad memory as well as a bad compressor.
	if err := verifyNewMember(member, len(raw), name); err != nil {
		return fmt.Errorf("compress chunk: %w", err)
	}
	return s.putMember(name, member)
}

// putMember stores a verified gzip member in place of whatever is there. The
// caller holds a claim on the name.
func (s *Store) putMember(name string, member []byte) error {
	path := s.chunkPath(name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("store chunk: %w", err)
	}
	if err := s.writeFile(path, member); err != nil {
		return fmt.Errorf("store chunk: %w", err)
	}
	file, err := os.Stat(path)
	if err != nil {
		return fmt.Errorf("store chunk: %w", err)
	}
	s.put(name, file)
	s.vouch(name, member) // or the first install would wait while it is inflated once more
	return nil
}
