package images

import (
	"context"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/agent/plain/atomicfile"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/internal/inspect"
)

// ImportOptions tune one import; the zero value imports whatever is a disk.
type ImportOptions struct {
	// SHA256 is what the bytes must be, in hex: of the file as given or of the
	// raw disk in it. Empty means not stated.
	SHA256 string
	// SHA512 is the same, for lists that have no SHA-256.
	SHA512 string
	// FileBytes is the size of the file as given, 0 when unknown. It is used to
	// refuse early when it is too large or space is short, and for Progress.
	FileBytes uint64
	// MaxBytes is the largest file that ImportFile takes; 0 means what an image may have.
	MaxBytes uint64
	// Progress, if set, is called every few MiB, never concurrently.
	Progress func(ImportProgress)
}

// ImportProgress is how far an import has come, in bytes.
type ImportProgress struct {
	FileRead  uint64 // of the file as given
	FileBytes uint64 // its size, 0 when unknown
	RawBytes  uint64 // of the raw disk
}

// progress tells how far an import has come.
type progress struct {
	send  func(ImportProgress)
	src   *readerContext
	total uint64

	mu  sync.Mutex
	raw uint64
}

func (p *progress) at(raw uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.raw = max(p.raw, raw)
	if p.send != nil {
		p.send(ImportProgress{FileRead: p.src.n.Load(), FileBytes: p.total, RawBytes: p.raw})
	}
}

// Import splits a disk image, in any format that package diskfile lists, into chunks and stores
// it. An *os.File is read in place; a stream may need a temporary copy in the store. A file that
// is not bootable, truncated, too large or fails its checksum gets a *RefusedError; a *SpaceError
// means that the node's disk is too full. Errors leave the store unchanged. The image is durable
// when Import returns.
func (s *Store) Import(ctx context.Context, r io.Reader, opts ImportOptions) (wire.Manifest, string, error) {
	sums, err := newSums(opts)
	if err != nil {
		return wire.Manifest{}, "", err
	}
	if opts.FileBytes > most(s.opts.MaxBytes) {
		return wire.Manifest{}, "", refuse("the file is %s, which exceeds the limit of %s", binarySize(opts.FileBytes), binarySize(s.opts.MaxBytes))
	}
	if err := s.checkSpace(0); err != nil {
		return wire.Manifest{}, "", err
	}
	imp := &importing{store: s, opts: opts, claimed: map[string]bool{}}
	m, err := imp.run(ctx, r, sums)
	if err == nil {
		var digest string
		if digest, err = imp.finish(m); err == nil {
			s.keepExamination(digest, &imp.examined)
			return m, digest, nil
		}
	}
	return wire.Manifest{}, "", errors.Join(err, s.release(imp.claimed))
}

// importing is one import under way.
type importing struct {
	store *Store
	opts  ImportOptions

	examined examination

	mu      sync.Mutex
	claimed map[string]bool // chunks this import references
	names   []string        // of the disk's chunks
}

// run reads the file to its end and stores its chunks.
func (imp *importing) run(ctx context.Context, r io.Reader, sums *sums) (wire.Manifest, error) {
	src := &readerContext{ctx: ctx, r: r, limit: imp.store.opts.MaxBytes}
	all := sums.reader(src)
	report := &progress{send: imp.opts.Progress, src: src, total: imp.opts.FileBytes}
	l := &layers{store: imp.store, src: src, progress: report, fileBytes: imp.opts.FileBytes}
	defer l.close()
	file, size := localFile(r)
	raw, err := l.disk(all, file, size)
	if err != nil {
		return wire.Manifest{}, err
	}
	m, err := imp.cut(ctx, raw, report, imp.inspect)
	if err != nil {
		return wire.Manifest{}, err
	}
	// Trailing bytes count towards the file's checksum.
	if file == nil || sums.stated() {
		if _, err := io.Copy(io.Discard, all); err != nil {
			return wire.Manifest{}, errors.Join(src.failure(), err)
		}
	}
	// This takes seconds, so it comes after the download, whose server might hang up meanwhile.
	imp.examined.facts, imp.examined.arch, err = imp.store.factsOf(m)
	if err != nil {
		return wire.Manifest{}, err
	}
	return m, sums.check(func(h hash.Hash) error { return imp.store.hashDisk(m, h) })
}

// localFile returns r and its size if it is a local file at offset 0.
func localFile(r io.Reader) (io.ReaderAt, int64) {
	f, ok := r.(*os.File)
	if !ok {
		return nil, 0
	}
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil, 0
	}
	if at, err := f.Seek(0, io.SeekCurrent); err != nil || at != 0 {
		return nil, 0
	}
	return f, info.Size()
}

// inspect decides by its first chunk whether a disk is accepted.
func (imp *importing) inspect(first []byte) (inspect.Geometry, error) {
	if err := refuseForeign(first, len(first) < wire.ChunkBytes); err != nil {
		return inspect.Geometry{}, err
	}
	d, err := inspect.Head(first)
	if limit := imp.store.opts.MaxBytes; err == nil && d.MinBytes > limit {
		return inspect.Geometry{}, refuse("the partition table describes a disk of %s, which exceeds the limit of %s", binarySize(d.MinBytes), binarySize(limit))
	}
	return d, err
}

// buffers are chunks as they are read.
var buffers = sync.Pool{New: func() any { return new([wire.ChunkBytes]byte) }}

// maxWorkers limits the chunks in progress: each needs about 12 MiB.
const maxWorkers = 16

// cut takes the disk chunk by chunk; several are unpacked, named and packed at once.
func (imp *importing) cut(ctx context.Context, raw chunks, report *progress, accept func(first []byte) (inspect.Geometry, error)) (wire.Manifest, error) {
	workers, ctx := errgroup.WithContext(ctx)
	workers.SetLimit(min(runtime.GOMAXPROCS(0), maxWorkers))
	var d inspect.Geometry
	var size uint64
	loop := func() error {
		for index := 0; ; index++ {
			if err := ctx.Err(); err != nil {
				return err
			}
			buf := buffers.Get().(*[wire.ChunkBytes]byte)
			n, load, err := raw.next(buf[:])
			if err != nil {
				return err
			}
			if index == 0 {
				if d, load, err = imp.first(buf[:n], load, accept); err != nil {
					return err
				}
			}
			if n == 0 {
				return nil
			}
			// Only the last chunk can end within a sector.
			whole := (n + d.Sector - 1) / d.Sector * d.Sector
			clear(buf[n:whole])
			size += uint64(whole)
			if size > imp.store.opts.MaxBytes {
				return refuse("the uncompressed size exceeds the limit of %s", binarySize(imp.store.opts.MaxBytes))
			}
			if index%16 == 0 {
				if err := imp.store.checkSpace(wire.ChunkBytes); err != nil {
					return err
				}
			}
			imp.add()
			report.at(size)
			workers.Go(func() error {
				defer buffers.Put(buf)
				if held, err := load(); err != nil || !held {
					return err
				}
				return imp.keep(index, buf[:whole])
			})
		}
	}
	failed := loop()
	// A chunk's error takes precedence: it is why the loop ended.
	if err := workers.Wait(); err != nil {
		failed = err
	}
	if failed != nil {
		return wire.Manifest{}, failed
	}
	if size < d.MinBytes {
		return wire.Manifest{}, refuse("the image is truncated: it has %d bytes, but its partition table requires %d", size, d.MinBytes)
	}
	return wire.Manifest{Version: 1, SizeBytes: size, ChunkBytes: wire.ChunkBytes, SectorBytes: d.Sector, Chunks: imp.names}, nil
}

// first loads the first chunk ahead of the others, since it tells what the disk is.
func (imp *importing) first(buf []byte, load func() (bool, error), accept func([]byte) (inspect.Geometry, error)) (inspect.Geometry, func() (bool, error), error) {
	held, err := load()
	if err != nil {
		return inspect.Geometry{}, nil, err
	}
	if !held {
		clear(buf)
	}
	d, err := accept(buf)
	return d, func() (bool, error) { return held, nil }, err
}

// keep names a chunk and stores it, unless this import has done so already.
func (imp *importing) keep(index int, raw []byte) error {
	chunk := newRawChunk(raw)
	if chunk.name == "" {
		return nil
	}
	if first := imp.claim(index, chunk.name); !first {
		return nil
	}
	return imp.store.putChunk(chunk)
}

// add makes room for the name of one more chunk; it stays empty for zeros.
func (imp *importing) add() {
	imp.mu.Lock()
	defer imp.mu.Unlock()
	imp.names = append(imp.names, "")
}

// claim takes a reference to a chunk; false means that this import already has one.
func (imp *importing) claim(index int, name string) bool {
	imp.mu.Lock()
	defer imp.mu.Unlock()
	imp.names[index] = name
	if imp.claimed[name] {
		return false
	}
	imp.claimed[name] = true
	imp.store.claim(name)
	return true
}

// finish makes the chunks' names durable and then the manifest, in that order: an
// import that was acknowledged has all its chunks on disk, whatever crashes.
func (imp *importing) finish(m wire.Manifest) (string, error) {
	s := imp.store
	shards := map[string]bool{s.path("chunks"): true}
	for name := range imp.claimed {
		shards[filepath.Dir(s.chunkPath(name))] = true
	}
	for dir := range shards {
		if err := atomicfile.SyncDir(dir); err != nil {
			return "", fmt.Errorf("failed to store chunks: %w", err)
		}
	}
	return s.commit(m)
}
