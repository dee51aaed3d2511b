package install

import (
	"context"
	"errors"
	"io"
	"runtime/debug"

	"github.com/lpmos/lpmos/agent/wire"
)

var errFirstChunk = errors.New("the first chunk of the image is not on the disk yet")

// arrivingImage reads the image from the first disk while that is being written. A read waits for its chunks.
type arrivingImage struct {
	ctx     context.Context
	in      *installer
	written []chan struct{} // by place; closed when the disk has that chunk
}

func newArrivingImage(ctx context.Context, in *installer, kept wire.ChunkSet) *arrivingImage {
	image := &arrivingImage{ctx: ctx, in: in, written: make([]chan struct{}, len(in.man.Chunks))}
	for _, place := range dataChunks(in.man) {
		image.written[place] = make(chan struct{})
		if kept.Contains(place) {
			image.wrote(place)
		}
	}
	return image
}

func (a *arrivingImage) wrote(place int) { close(a.written[place]) }

func (a *arrivingImage) ReadAt(p []byte, off int64) (n int, err error) {
	for n < len(p) {
		at := off + int64(n)
		if at < 0 || uint64(at) >= a.in.man.SizeBytes {
			return n, io.EOF
		}
		place := int(at / chunkBytes)
		size := min(len(p)-n, a.in.man.ChunkLen(place)-int(at%chunkBytes))
		if err := a.readInChunk(place, p[n:n+size], at); err != nil {
			return n, err
		}
		n += size
	}
	return n, nil
}

func (a *arrivingImage) readInChunk(place int, p []byte, off int64) error {
	if place == 0 {
		return errFirstChunk
	}
	if a.in.man.Chunks[place] == "" {
		clear(p)
		return nil
	}
	select {
	case <-a.written[place]:
	case <-a.ctx.Done():
		return a.ctx.Err()
	}
	// Aligned for direct I/O: the page cache would read ahead into chunks that are not written yet.
	start := off / directAlign * directAlign
	end := (off + int64(len(p)) + directAlign - 1) / directAlign * directAlign
	return a.in.read(span{start, end - start}, func(raw []byte) error {
		copy(p, raw[off-start:])
		return nil
	})
}

// preloadKernel uses the time in which the CPU waits for the network.
func (in *installer) preloadKernel(image io.ReaderAt) {
	if in.PreloadKernel == nil || in.plan.FastBoot == nil || !fitsBesideInstall(*in.plan.FastBoot, debug.SetMemoryLimit(-1)) {
		return
	}
	if in.OwnProcess {
		inBackground()
	}
	in.PreloadKernel(image)
}

// fitsBesideInstall reports whether there is memory to load a kernel during an install. The agent leaves half as much
// as its heap's limit to Linux, which holds the files three times while it loads them.
func fitsBesideInstall(entry wire.BootEntry, heapLimit int64) bool {
	size := entry.Kernel.Size()
	for _, initrd := range entry.Initrds {
		size += initrd.Size()
	}
	return size <= uint64(heapLimit)/8
}
