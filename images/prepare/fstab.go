package prepare

import (
	"fmt"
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
	var out strings.Builder
	for line := range strings.Lines(fstab) {
		m, ok := examine.ParseMount(line)
		if ok && missing[m.Path] != nil {
			out.WriteString(mountLine(m, missing[m.Path]))
			delete(missing, m.Path)
		} else {
			out.WriteString(strings.TrimSuffix(line, "\n") + "\n")
		}
	}
	for _, p := range lay.parts {
		if missing[p.Mount] == nil {
			continue
		}
		options, pass := "defaults", 2
		switch {
		case p.ESP():
			options = "umask=0077"
		case p.Mount == "/":
			pass = 1
		case p == lay.newVar:
			options = "defaults,x-systemd.growfs"
		}
		m, _ := examine.ParseMount(fmt.Sprintf("- %s %s %s 0 %d", p.Mount, p.FS.Kind, options, pass))
		out.WriteString(mountLine(m, p))
	}
	return out.String()
}

func mountLine(m examine.Mount, p *placed) string {
	m.Source = "UUID=" + p.FS.UUID
	if p.ESP() && !m.Optional() {
		m.Options = append(m.Options, "nofail") // a running system can do without it
	}
	return m.String()
}
