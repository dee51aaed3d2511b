package images

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/klauspost/compress/zstd"

	"github.com/lpmos/lpmos/images/internal/codec"
)

// checkZstd refuses at once what its first frame says is over the limits (RFC 8878
// §3.1.1.1). A frame in a single segment needs a window of its whole length.
func checkZstd(r *bufio.Reader, limit uint64) error {
	head, err := r.Peek(zstd.HeaderMaxSize)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	var h zstd.Header
	if err := h.Decode(head); err != nil {
		return err
	}
	switch {
	case h.HasFCS && h.FrameContentSize > most(limit):
		return refuse("the uncompressed size is %s, which exceeds the limit of %s", binarySize(h.FrameContentSize), binarySize(limit))
	case h.WindowSize > codec.MaxWindow, h.SingleSegment && h.FrameContentSize > codec.MaxWindow:
		return zstd.ErrWindowSizeExceeded
	}
	return nil
}

// readerContext stops when its context ends or the input exceeds the size limit. It remembers
// errors of the source, so that they are not mistaken for a damaged file.
type readerContext struct {
	ctx   context.Context
	r     io.Reader
	limit uint64 // of the raw disk

	// Other goroutines look at these while a Read waits for the network.
	n   atomic.Uint64
	err atomic.Pointer[error]
}

// failure returns the error that has ended the source, or nil.
func (r *readerContext) failure() error {
	if err := r.err.Load(); err != nil {
		return *err
	}
	return nil
}

// most is the largest file accepted, allowing for the overhead of compression and block formats.
func most(limit uint64) uint64 { return limit + limit/64 + 1<<20 }

// Read reads unless the context is done.
func (r *readerContext) Read(p []byte) (int, error) {
	if err := r.failure(); err != nil {
		return 0, err
	}
	n, err := r.read(p)
	r.n.Add(uint64(n))
	if err != nil && err != io.EOF {
		r.err.Store(new(err))
	}
	return n, err
}

func (r *readerContext) read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	if r.n.Load() > most(r.limit) {
		return 0, refuse("the file exceeds the limit of %s", binarySize(r.limit))
	}
	n, err := r.r.Read(p)
	if err != nil && err != io.EOF {
		err = fmt.Errorf("cannot read image: %w", err)
	}
	return n, err
}
