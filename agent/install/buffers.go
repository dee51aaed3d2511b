package install

import (
	"sync"
	"syscall"
	"unsafe"
)

// alignedBuffer returns n bytes fit for direct transfers.
func alignedBuffer(n int) []byte { return alignedTo(directAlign, n) }

func alignedTo(align, n int) []byte {
	b := make([]byte, n+align)
	skip := 0
	if r := int(uintptr(unsafe.Pointer(&b[0])) % uintptr(align)); r != 0 {
		skip = align - r
	}
	return b[skip : skip+n : skip+n]
}

const hugePage = 2 << 20

// chunkBuffers keeps chunk buffers for reuse. A sync.Pool would lose them to each garbage collection, and
// their pages would be faulted in again.
type chunkBuffers struct {
	mu   sync.Mutex
	free [][]byte
}

func (c *chunkBuffers) get(n int) (b []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if last := len(c.free) - 1; last >= 0 {
		b, c.free = c.free[last], c.free[:last]
		return b[:n]
	}
	b = alignedTo(hugePage, chunkBytes)
	// A direct transfer then pins two pages and not a thousand. It works without, too.
	_ = syscall.Madvise(b, syscall.MADV_HUGEPAGE)
	return b[:n]
}

func (c *chunkBuffers) put(b []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.free = append(c.free, b)
}
