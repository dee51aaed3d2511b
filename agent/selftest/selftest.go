// Package selftest runs the memory test and the disk read test of `lpmos machine check`. It opens disks read-only.
package selftest

import (
	"context"
	"sync"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// Run tests memory and all disks at once. It returns when all is tested or, with what it has, when ctx
// ends.
func Run(ctx context.Context, inv wire.Inventory) (memory wire.Trial, disks []wire.DiskTrial) {
	var all sync.WaitGroup
	disks = make([]wire.DiskTrial, len(inv.Disks))
	for i, d := range inv.Disks {
		all.Go(func() { disks[i] = wire.DiskTrial{Disk: d.ID(), Trial: tryDisk(ctx, d, openDirect)} })
	}
	memory = tryMemory(ctx, "/", spareMemory("/", len(inv.Disks)), nil)
	all.Wait()
	return memory, disks
}

// allocate returns memory that is aligned to a page and is none of the garbage collector's business.
func allocate(size int) ([]byte, error) {
	return syscall.Mmap(-1, 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
}

func release(memory []byte) { _ = syscall.Munmap(memory) }

func perSecond(bytes uint64, since time.Time) uint64 {
	return uint64(float64(bytes) / max(time.Since(since), time.Microsecond).Seconds())
}

const endedEarly = "the hardware check ended before this test ran"
