package selftest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"github.com/lpmos/lpmos/agent/health"
	"github.com/lpmos/lpmos/agent/sysfs"
	"github.com/lpmos/lpmos/agent/wire"
)

const (
	blockSize = 8 << 20
	// reserve is left to the agent and the kernel, since there is no swap.
	reserve = 96 << 20
)

// spareMemory is how much can be taken without risk while so many disks are read.
func spareMemory(root string, disks int) uint64 {
	info, _ := os.ReadFile(filepath.Join(root, "proc/meminfo"))
	_, rest, _ := strings.Cut(string(info), "MemAvailable:")
	number, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
	kib, err := strconv.ParseUint(number, 10, 50)
	if err != nil {
		return 0
	}
	available := kib << 10
	kept := reserve + available/16 + uint64(disks)*readSize
	return available - min(kept, available)
}

// memoryTest writes a pattern into blocks of memory, and then its inverse, so that each bit has held a
// 0 and a 1. All blocks are written before one is read, so that no cache answers. The pattern differs
// from word to word, which shows two addresses that lead to one cell.
type memoryTest struct {
	seed    uint64
	blocks  [][]byte      // nil: not taken
	checked atomic.Uint64 // bytes, in the first pass
	wrong   atomic.Uint64 // words
}

// tryMemory tests up to size bytes. Tests change them in between, which is called before each pass.
func tryMemory(ctx context.Context, root string, size uint64, between func(blocks [][]byte)) wire.Trial {
	before, began := health.CountErrors(sysfs.Dir(root)), time.Now()
	m := &memoryTest{seed: rand.Uint64(), blocks: make([][]byte, size/blockSize)}
	m.fill(ctx)
	for _, inverted := range []bool{false, true} {
		if between != nil {
			between(m.blocks)
		}
		m.each(ctx, func(i int) { m.checkAndInvert(i, inverted) })
	}
	t := wire.Trial{Grade: wire.GradeGood, Bytes: m.checked.Load()}
	t.BytesPerSecond = perSecond(t.Bytes, began)
	m.each(context.WithoutCancel(ctx), func(i int) { release(m.blocks[i]) })

	// With ECC, a fault shows only here.
	errors := health.CountErrors(sysfs.Dir(root))
	errors.Corrected -= min(before.Corrected, errors.Corrected)
	errors.Uncorrected -= min(before.Uncorrected, errors.Uncorrected)
	switch {
	case m.wrong.Load() > 0:
		t.Grade, t.Reason = wire.GradeBad, fmt.Sprintf("it did not keep what was written (wrong words: %d)", m.wrong.Load())
	case errors.String() != "":
		t.Grade, t.Reason = wire.GradeBad, "the test brought "+errors.String()
	case len(m.blocks) == 0:
		t.Grade, t.Reason = wire.GradeUnknown, "not enough free memory to run the test"
	case t.Bytes == 0:
		t.Grade, t.Reason = wire.GradeUnknown, endedEarly
	}
	return t
}

// fill takes as many blocks as can be written in a third of the time, which leaves enough for the rest.
func (m *memoryTest) fill(ctx context.Context) {
	if deadline, limited := ctx.Deadline(); limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/3)
		defer cancel()
	}
	inParallel(ctx, len(m.blocks), func(i int) {
		block, err := allocate(blockSize)
		if err != nil {
			return
		}
		_ = syscall.Madvise(block, syscall.MADV_HUGEPAGE) // only faster
		words, value := wordsOf(block), m.firstValue(i)
		for w := range words {
			words[w] = value
			value += patternStep
		}
		m.blocks[i] = block
	})
}

// patternStep is odd, so no value comes twice, and it changes about half of the bits.
const patternStep = 0x9e3779b97f4a7c15

func (m *memoryTest) firstValue(block int) uint64 {
	return m.seed + uint64(block)*(blockSize/8)*patternStep
}

func (m *memoryTest) checkAndInvert(block int, inverted bool) {
	var mask, wrong uint64
	if inverted {
		mask = ^mask
	}
	words, value := wordsOf(m.blocks[block]), m.firstValue(block)
	for w := range words {
		if words[w] != value^mask {
			wrong++
		}
		words[w] = ^(value ^ mask)
		value += patternStep
	}
	m.wrong.Add(wrong)
	if !inverted {
		m.checked.Add(blockSize)
	}
}

// each calls do for the blocks that were taken.
func (m *memoryTest) each(ctx context.Context, do func(block int)) {
	inParallel(ctx, len(m.blocks), func(i int) {
		if m.blocks[i] != nil {
			do(i)
		}
	})
}

// inParallel calls do for each number below n, until ctx ends.
func inParallel(ctx context.Context, n int, do func(int)) {
	var next atomic.Int64
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for ctx.Err() == nil {
				i := int(next.Add(1)) - 1
				if i >= n {
					return
				}
				do(i)
				runtime.Gosched() // the polls and the disks' reads come first
			}
		})
	}
	workers.Wait()
}

func wordsOf(block []byte) []uint64 {
	return unsafe.Slice((*uint64)(unsafe.Pointer(&block[0])), len(block)/8)
}
