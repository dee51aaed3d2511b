package memory

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/lpmos/lpmos/agent/plain/service"
)

func host(cgroup, file, value string) fstest.MapFS {
	return fstest.MapFS{
		"proc/meminfo":          {Data: []byte("MemTotal:       4 kB\nMemFree: 1 kB\n")},
		"proc/self/cgroup":      {Data: []byte(cgroup + "\n")},
		"sys/fs/cgroup/" + file: {Data: []byte(value + "\n")},
	}
}

func TestTheLowestLimitCounts(t *testing.T) {
	t.Parallel()
	for want, root := range map[uint64]fstest.MapFS{
		1000: host("0::/system.slice/lpmos.service", "system.slice/lpmos.service/memory.max", "1000"),
		1001: host("0::/system.slice/lpmos.service", "system.slice/memory.max", "1001"),
		1002: host("0::/", "memory.max", "1002"),
		1003: host("5:cpu:/\n4:memory:/docker/1", "memory/memory.limit_in_bytes", "1003"),
		4096: host("0::/", "memory.max", "max"),
	} {
		if got := limitOf(root); got != want {
			t.Errorf("got %d, want %d", got, want)
		}
	}
}

func TestOnlyLastingUseRaisesTheAlarm(t *testing.T) {
	t.Parallel()
	var w Watcher
	w.observe(300, 1000)
	for range samples {
		if got := w.Health(); got.State != service.OK {
			t.Fatalf("during a peak: %+v", got)
		}
		w.observe(400, 1000)
	}
	if got := w.Health(); got.State != service.Warning || !strings.Contains(got.Fix, "--keep-tasks") {
		t.Errorf("got %+v, want a warning that names the policy", got)
	}
	w.observe(400, 2000)
	if got := w.Health(); got.State != service.OK {
		t.Errorf("with a higher limit: %+v", got)
	}
}

func FuzzLimit(f *testing.F) {
	f.Add("0::/a/../..\n4:memory:/", "1000")
	f.Fuzz(func(t *testing.T, cgroup, value string) {
		if got := limitOf(host(cgroup, "a/memory.max", value)); got > 4096 {
			t.Errorf("%d is more than the host has", got)
		}
	})
}
