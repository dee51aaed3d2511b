package images

import (
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
)

// spoolStep is how much a spool copies at a time.
const spoolStep = 1 << 20

// spool gives random access to a stream. It copies the stream into a temporary file, only as far as it is read.
type spool struct {
	store    *Store
	progress *progress
	file     *os.File
	size     atomic.Int64 // of the file; readers below it do not wait for the network

	mu   sync.Mutex
	from io.Reader
	err  error // ends the copy for good, because bytes may have been lost; io.EOF at the end of the stream
}

// newSpool returns an empty spool. The caller closes its file.
func (l *layers) newSpool(from io.Reader) (*spool, error) {
	f, err := os.CreateTemp(l.store.path("tmp"), "spool")
	if err != nil {
		return nil, fmt.Errorf("failed to copy image: %w", err)
	}
	// An unlinked file is freed however this ends.
	if err := os.Remove(f.Name()); err != nil {
		_ = f.Close()
		return nil, fmt.Errorf("failed to copy image: %w", err)
	}
	return &spool{store: l.store, progress: l.progress, file: f, from: from}, nil
}

// ReadAt waits until the bytes have arrived. They must be within the size that the source has announced.
func (s *spool) ReadAt(p []byte, off int64) (int, error) {
	end := off + int64(len(p))
	if err := s.fill(end); err != nil {
		return 0, err
	}
	if size := s.size.Load(); size < end {
		return 0, refuse("the file is truncated: it ends after %d bytes; download it again", size)
	}
	return s.file.ReadAt(p, off)
}

// fill copies until the file has this size or the stream ends, as long as there is space.
func (s *spool) fill(size int64) error {
	for s.size.Load() < size {
		err := s.step(size)
		if err == io.EOF { // a source's error may wrap io.EOF
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// step copies the next piece, unless another reader has reached the size meanwhile.
func (s *spool) step(size int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.size.Load() >= size {
		return nil
	}
	if s.err == nil {
		s.err = s.store.checkSpace(spoolStep)
	}
	if s.err != nil {
		return s.err
	}
	var n int64
	n, s.err = io.CopyN(s.file, s.from, spoolStep)
	s.size.Add(n)
	s.progress.at(0)
	return nil
}
