package memory

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// releaseDatabases lets go of the pages of bbolt's files. A start reads the whole log, and afterwards only
// its end is needed. bbolt may move a mapping at any time, so this takes the advice that can lose no data.
func releaseDatabases() {
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return
	}
	for _, m := range databaseMappings(string(maps)) {
		_, _, _ = unix.Syscall(unix.SYS_MADVISE, m.start, m.end-m.start, unix.MADV_PAGEOUT) // before Linux 5.4 they stay
	}
}

func databaseMappings(maps string) (found []mapping) {
	for line := range strings.Lines(maps) {
		var m mapping
		_, err := fmt.Sscanf(line, "%x-%x r--s", &m.start, &m.end)
		if err == nil && strings.HasSuffix(line, ".db\n") {
			found = append(found, m)
		}
	}
	return found
}
