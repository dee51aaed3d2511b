// Package memory keeps a node small: it gives back what a start took, and limits garbage.
package memory

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

const (
	// With Go's 100 %, a node with 10,000 machines needs over 100 MB more.
	garbagePercent = 12
	// With such a share of a small heap, a busy node spends much of its time collecting. So it may have this
	// much garbage.
	ampleGarbage = 48 << 20
)

// Limit frees what starting took, and from then on limits garbage, unless GOGC is set.
func Limit() {
	releaseProgram()
	releaseDatabases()
	debug.FreeOSMemory()
	if os.Getenv("GOGC") == "" {
		adjust([]metrics.Sample{{Name: "/gc/heap/live:bytes"}})
	}
}

// adjust runs again after every collection.
func adjust(live []metrics.Sample) {
	metrics.Read(live)
	heap := max(int64(live[0].Value.Uint64()), 4<<20) // the runtime assumes as much
	debug.SetGCPercent(int(max(garbagePercent, 100*ampleGarbage/heap)))
	runtime.AddCleanup(new(*byte), adjust, live)
}
