package consensus

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// SideBySide calls draft with each number below n, on all processors. Drafts and views only read the state, so
// those of a thousand machines need not wait for each other.
func SideBySide(n int, draft func(i int)) {
	var group sync.WaitGroup
	var taken atomic.Int64 // fixed shares would wait for the processor that also collects the garbage
	workers := min(runtime.GOMAXPROCS(0), n)
	panics := make([]any, workers)
	for worker := range workers {
		group.Go(func() {
			defer func() { panics[worker] = recover() }()
			for i := taken.Add(1); i <= int64(n); i = taken.Add(1) {
				draft(int(i - 1))
			}
		})
	}
	group.Wait()
	for _, cause := range panics {
		if cause != nil {
			panic(cause) // to the caller, who may recover
		}
	}
}
