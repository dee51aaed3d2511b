package memory

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// releaseProgram lets go of the pages of the program's code and constant data. A start hashes the 70 MB of boot
// files among them, and runs much code only once. The kernel maps a page again when it is read.
func releaseProgram() {
	program, err := os.Executable()
	if err != nil {
		return
	}
	smaps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		return
	}
	for _, m := range unchangedMappings(string(smaps), program) {
		_, _, _ = unix.Syscall(unix.SYS_MADVISE, m.start, m.end-m.start, unix.MADV_DONTNEED) // at worst they stay
	}
}

type mapping struct{ start, end uintptr }

// unchangedMappings finds in /proc/PID/smaps the read-only mappings of a file that have only that file's bytes.
// One that a dynamic linker wrote to before it became read-only would lose those changes.
func unchangedMappings(smaps, file string) (found []mapping) {
	var last mapping
	unchanged := false
	for line := range strings.Lines(smaps) {
		fields := strings.Fields(line)
		switch {
		case len(fields) < 2:
		case !strings.HasSuffix(fields[0], ":"): // a new mapping
			_, err := fmt.Sscanf(fields[0], "%x-%x", &last.start, &last.end)
			unchanged = err == nil && (fields[1] == "r--p" || fields[1] == "r-xp") && strings.HasSuffix(line, " "+file+"\n")
		case fields[0] == "Anonymous:":
			unchanged = unchanged && fields[1] == "0"
		case fields[0] == "Swap:" && fields[1] == "0" && unchanged:
			found = append(found, last)
		}
	}
	return found
}
