package images

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/lpmos/lpmos/agent/inflate"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/internal/inspect"
)

// Other files, such as the kernels of profiles, are stored in the same chunks, padded with zeros
// to a whole sector. Whatever refers to a file records its length.

// fileSector is what a file is padded to.
const fileSector = 512

// ImportFile keeps a file as it is, whatever it holds. It returns its digest, which names
// the manifest as that of an image does, and its size. After any error the store is as it
// was. The file is durable when ImportFile returns.
func (s *Store) ImportFile(ctx context.Context, r io.Reader, opts ImportOptions) (digest string, size uint64, err error) {
	if err := s.checkSpace(opts.FileBytes); err != nil {
		return "", 0, err
	}
	limit := s.opts.MaxBytes
	if opts.MaxBytes > 0 {
		limit = min(limit, opts.MaxBytes)
	}
	imp := &importing{store: s, opts: opts, claimed: map[string]bool{}}
	src := &readerContext{ctx: ctx, r: r, limit: limit}
	filled := &filler{r: src}
	m, err := imp.cut(ctx, &stream{r: bufio.NewReader(filled)}, &progress{send: opts.Progress, src: src, total: opts.FileBytes},
		func([]byte) (inspect.Geometry, error) { return inspect.Geometry{Sector: fileSector}, nil })
	switch {
	case err == nil && filled.n == 0:
		err = refuse("the file is empty")
	case err == nil:
		if digest, err = imp.finish(m); err == nil {
			return digest, filled.n, nil
		}
	}
	return "", 0, errors.Join(err, s.release(imp.claimed))
}

// filler pads a reader with zeros to a whole sector.
type filler struct {
	r    io.Reader
	n    uint64 // bytes of r so far
	rest int    // zeros still to give
	end  bool
}

func (f *filler) Read(b []byte) (int, error) {
	if !f.end {
		n, err := f.r.Read(b)
		f.n += uint64(n)
		if !errors.Is(err, io.EOF) {
			return n, err
		}
		f.end, f.rest = true, int(-f.n%fileSector)
		if n > 0 {
			return n, nil
		}
	}
	n := min(len(b), f.rest)
	clear(b[:n])
	if f.rest -= n; n == 0 {
		return 0, io.EOF
	}
	return n, nil
}

// OpenFile returns a file that the fleet wants, in parts. What is not here yet is fetched
// from another node when it is read. ErrNotFound means that the fleet does not want such a
// file, ErrNotYet that it is unavailable right now.
func (r *Replicator) OpenFile(ctx context.Context, digest string) (io.ReaderAt, error) {
	if !r.wants(digest) { // an import is not readable until the fleet refers to it
		return nil, fmt.Errorf("file %.64q: %w", digest, ErrNotFound)
	}
	m, err := r.Manifest(ctx, digest)
	if err != nil {
		return nil, err
	}
	return &fileReader{ctx: ctx, from: r, recent: &r.recent, manifest: m}, nil
}

// Whole reports whether all of a file is here. It looks at no disk.
func (r *Replicator) Whole(digest string) bool { return r.store.Holdings()[digest].Whole() }

// OpenFile opens a stored file, whether or not the fleet wants it.
func (s *Store) OpenFile(ctx context.Context, digest string) (io.ReaderAt, error) {
	m, err := s.Manifest(digest)
	if err != nil {
		return nil, err
	}
	return &fileReader{ctx: ctx, from: s, recent: new(recentChunks), manifest: m}, nil
}

// chunkSource gives raw chunks by their names.
type chunkSource interface {
	rawChunk(ctx context.Context, name string, length int) ([]byte, error)
}

// fileReader reads a file from its chunks. It keeps the last chunk for sequential reads, and
// shares recent ones with other readers.
type fileReader struct {
	ctx      context.Context
	from     chunkSource
	recent   *recentChunks
	manifest wire.Manifest

	mu   sync.Mutex
	last int // number of the chunk that is kept
	raw  []byte
}

// ReadAt implements io.ReaderAt, up to the last whole sector.
func (f *fileReader) ReadAt(b []byte, at int64) (n int, err error) {
	if at < 0 {
		return 0, errors.New("images: negative file offset")
	}
	for n < len(b) {
		i, within := int((at+int64(n))/wire.ChunkBytes), int((at+int64(n))%wire.ChunkBytes)
		if i >= len(f.manifest.Chunks) || within >= f.manifest.ChunkLen(i) {
			return n, io.EOF
		}
		raw, err := f.chunk(i)
		if err != nil {
			return n, err
		}
		n += copy(b[n:], raw[within:])
	}
	return n, nil
}

// chunk is the raw bytes of a chunk, checked against its name.
func (f *fileReader) chunk(i int) ([]byte, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.raw != nil && f.last == i {
		return f.raw, nil
	}
	raw, err := f.recent.get(f.manifest.Chunks[i], func() ([]byte, error) {
		// Others may wait for it when this reader has gone.
		return f.from.rawChunk(context.WithoutCancel(f.ctx), f.manifest.Chunks[i], f.manifest.ChunkLen(i))
	})
	if err == nil {
		f.last, f.raw = i, raw
	}
	return raw, err
}

// rawChunk returns a local chunk uncompressed, with the length from its manifest.
func (s *Store) rawChunk(_ context.Context, name string, length int) ([]byte, error) {
	if name == "" {
		return make([]byte, length), nil
	}
	f, err := s.OpenChunk(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return unpackMember(f, name, length)
}

// rawChunk returns a chunk uncompressed, with the length from its manifest. A missing one is
// fetched on demand, as for an install.
func (r *Replicator) rawChunk(ctx context.Context, name string, length int) ([]byte, error) {
	if name == "" {
		return make([]byte, length), nil
	}
	f, err := r.store.openChecked(name, false)
	if err != nil {
		ctx, cancel := context.WithTimeoutCause(ctx, chunkWait, ErrNotYet)
		defer cancel()
		select { // as for chunks that machines install: it is in memory
		case r.slots <- struct{}{}:
			defer func() { <-r.slots }()
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
		member, flown := r.chunkFlight(name, true).wait(ctx)
		if member != nil {
			return unpackMember(bytes.NewReader(member), name, length)
		}
		if flown != nil {
			return nil, flown
		}
		if f, err = r.store.OpenChunk(name); err != nil {
			return nil, err
		}
	}
	defer f.Close()
	return unpackMember(f, name, length)
}

// unpackMember inflates a gzip member and compares it with its name.
func unpackMember(r io.Reader, name string, length int) ([]byte, error) {
	member, err := readAtMost(r, maxMember)
	if err != nil {
		return nil, fmt.Errorf("chunk %s: %w: %w", name, ErrCorrupt, err)
	}
	decoder := inflaters.Get().(*inflate.Decoder)
	defer inflaters.Put(decoder)
	raw := make([]byte, length)
	if err := decoder.Gunzip(raw, member); err != nil {
		return nil, fmt.Errorf("chunk %s: %w: %w", name, ErrCorrupt, err)
	}
	if chunkName(raw) != name {
		return nil, fmt.Errorf("chunk %s: %w: unexpected contents", name, ErrCorrupt)
	}
	return raw, nil
}
