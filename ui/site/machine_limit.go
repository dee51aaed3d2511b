package site

import (
	"fmt"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// TooManyMachines refuses a site that has at least n.
func TooManyMachines(n int) string {
	return fmt.Sprintf("the site has at least %d machines, which exceeds the limit of %d per cluster; split them across several clusters", n, fleet.MaxMachines)
}

// hasRoomFor refuses further machines that would exceed the limit, once.
func (s *Source) hasRoomFor(more int, at Place) bool {
	total := len(s.Machines) + more
	if total > fleet.MaxMachines && !s.overfull {
		s.refuse(at, "%s", TooManyMachines(total))
		s.overfull = true
	}
	return !s.overfull
}

// dashedMachines counts the machines of a file as most are written, with a dash each. A syntax tree takes
// twenty times the memory of its text, so a file with too many should not get that far.
func dashedMachines(text string) (n int) {
	inList, indent := false, -1
	for line := range strings.Lines(text) {
		rest := strings.TrimLeft(line, " ")
		depth := len(line) - len(rest)
		switch {
		case strings.TrimSpace(rest) == "" || rest[0] == '#':
		case depth == 0 && !strings.HasPrefix(rest, "- "):
			inList, indent = strings.TrimSpace(rest) == "machines:", -1
		case inList && (indent < 0 || depth == indent):
			indent = depth
			if strings.HasPrefix(rest, "- ") {
				n++
			}
		}
	}
	return n
}
