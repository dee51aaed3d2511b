package memory

import (
	"context"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path"
	"runtime/metrics"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/service"
)

const (
	// The lowest sample of five minutes counts, so that a backup or an import raises no alarm.
	interval = 10 * time.Second
	samples  = 30
	// A restart needs about twice the live heap, so half of the limit is too late.
	warnAtPercent = 40
)

// Watcher warns before a node's state outgrows its memory limit. The zero value is ready to use.
type Watcher struct {
	recent []uint64
	alarm  atomic.Pointer[service.Report]
}

// Run samples until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	for {
		metrics.Read(live)
		w.observe(live[0].Value.Uint64(), limitOf(os.DirFS("/")))
		if plain.Sleep(ctx, interval) != nil {
			return
		}
	}
}

// Health returns the result of the last sample.
func (w *Watcher) Health() service.Report {
	if alarm := w.alarm.Load(); alarm != nil {
		return *alarm
	}
	return service.Report{Service: service.Memory, State: service.OK}
}

func (w *Watcher) observe(live, limit uint64) {
	w.recent = append(w.recent, live)
	w.recent = w.recent[max(0, len(w.recent)-samples):]
	steady := slices.Min(w.recent)
	if steady < limit/100*warnAtPercent {
		w.alarm.Store(nil)
		return
	}
	w.alarm.Store(&service.Report{Service: service.Memory, State: service.Warning,
		Problem: fmt.Sprintf("this node holds %s in memory and needs about twice that to restart, but its memory limit is %s",
			plain.Bytes(steady), plain.Bytes(limit)),
		Fix: "delete old tasks with the retention policy (lpmos policy set --keep-tasks 100), " +
			"or give the node more memory (MemoryMax in systemctl edit lpmos, the container's limit, or the host's RAM)"})
}

// limitOf returns the lowest of the host's RAM and the limits of this process's cgroup and its parents.
func limitOf(root fs.FS) uint64 {
	read := func(name string) string {
		text, _ := fs.ReadFile(root, name) // a missing file sets no limit
		return strings.TrimSpace(string(text))
	}
	limit := uint64(math.MaxUint64)
	var kib uint64
	if _, err := fmt.Sscanf(read("proc/meminfo"), "MemTotal: %d kB", &kib); err == nil {
		limit = kib << 10
	}
	for line := range strings.SplitSeq(read("proc/self/cgroup"), "\n") {
		_, line, _ = strings.Cut(line, ":")
		controller, group, _ := strings.Cut(line, ":")
		file := map[string]string{"": "memory.max", "memory": "memory.limit_in_bytes"}[controller] // cgroup v2 and v1
		if file == "" {
			continue
		}
		dir := path.Join("sys/fs/cgroup", controller)
		for name := range strings.SplitSeq(group, "/") {
			dir = path.Join(dir, name)
			if n, err := strconv.ParseUint(read(path.Join(dir, file)), 10, 64); err == nil {
				limit = min(limit, n)
			}
		}
	}
	return limit
}
