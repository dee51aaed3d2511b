package shared

import (
	"strings"

	"github.com/lpmos/lpmos/agent/plain/textfile"
)

// CleanScript normalises an iPXE script. iPXE accepts trailing spaces on the first line, but not a
// carriage return.
func CleanScript(script string) string {
	first, rest, more := strings.Cut(textfile.Clean(script), "\n")
	first = strings.TrimRight(first, " \t")
	if more || first == "#!ipxe" {
		return first + "\n" + rest
	}
	return first
}
