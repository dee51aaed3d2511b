package prepare

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/images/examine"
)

// rewriteFstab names every partition by the UUID of its file system. On a mirror that finds the array,
// while a name of the partition finds one half.
func rewriteFstab(fstab string, lay *layout) string {
	missing := map[string]*placed{}
	for _, p := range lay.parts {
		if p.Mount != "" {
			missing[p.Mount] = p
		}
	}
	var lines []string
	for line := range strings.Lines(fstab) {
		m, ok := examine.ParseMount(line)
		if ok && missing[m.Path] != nil {
			line = mountLine(m, missing[m.Path])
			delete(missing, m.Path)
		}
		lines = append(lines, strings.TrimSuffix(line, "\n")+"\n")
	}
	for _, dir := range slices.Sorted(maps.Keys(missing)) {
		// mount -a goes through the file in order, so a parent has to precede its children.
		at := slices.IndexFunc(lines, func(line string) bool {
			m, ok := examine.ParseMount(line)
			return ok && examine.Within(m.Path, dir)
		})
		if at < 0 {
			at = len(lines)
		}
		lines = slices.Insert(lines, at, newMountLine(missing[dir]))
	}
	return strings.Join(lines, "")
}

func newMountLine(p *placed) string {
	options, pass := "defaults", 2
	switch {
	case p.ESP():
		options = "umask=0077"
	case p.Mount == "/":
		pass = 1
	}
	m, _ := examine.ParseMount(fmt.Sprintf("- %s %s %s 0 %d", p.Mount, p.FS.Kind, options, pass))
	return mountLine(m, p)
}

func mountLine(m examine.Mount, p *placed) string {
	m.Source = "UUID=" + p.FS.UUID
	if p.ESP() && !m.Optional() {
		m.Options = append(m.Options, "nofail") // a running system can do without it
	}
	for _, option := range p.options {
		if !slices.Contains(m.Options, option) {
			m.Options = append(m.Options, option)
		}
	}
	return m.String()
}
