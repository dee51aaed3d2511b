package consensus

import (
	"runtime"
	"sync"
)

// SideBySide calls draft with each number below n, on all processors. Drafts and views only read the state, so
// those of a thousand machines need not wait for each other.
func SideBySide(n int, draft func(i int)) {
	var group sync.WaitGroup
	workers := min(runtime.GOMAXPROCS(0), n)
	panics := make([]any, workers)
	for worker := range workers {
		group.Go(func() {
			defer func() { panics[worker] = recover() }()
			for i := worker; i < n; i += workers {
				draft(i)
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
