package api

import (
	"runtime"
	"sync"
)

// sideBySide calls draft with each number below n, on all processors. Drafts only read the state, so those of a
// batch need not wait for each other.
func sideBySide(n int, draft func(i int)) {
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
			panic(cause) // here it ends one request, and not the node
		}
	}
}
