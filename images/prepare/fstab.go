package prepare

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// mount is a line of fstab.
type mount struct {
	source, path, kind string
	options            []string
	rest               []string // for dump and fsck
}

func parseMount(line string) (mount, bool) {
	f := strings.Fields(line)
	if len(f) < 3 || strings.HasPrefix(f[0], "#") {
		return mount{}, false
	}
	m := mount{source: f[0], path: f[1], kind: f[2], options: []string{"defaults"}}
	if len(f) > 3 {
		m.options, m.rest = strings.Split(f[3], ","), f[4:]
	}
	if m.kind == "swap" {
		m.path = "swap"
	}
	return m, true
}

func (m mount) String() string {
	return strings.Join(append([]string{m.source, m.path, m.kind, strings.Join(m.options, ",")}, m.rest...), " ") + "\n"
}

func (m mount) onDevice() bool {
	return strings.HasPrefix(m.source, "/dev/") || strings.Contains(m.source, "=")
}

// optional reports whether the system starts without it.
func (m mount) optional() bool {
	return slices.Contains(m.options, "nofail") || slices.Contains(m.options, "noauto")
}

// firstDisk matches the kernel's names for a partition of the first disk.
var firstDisk = regexp.MustCompile(`^/dev/(?:[shv]da|xvda|nvme0n1p|mmcblk0p)(\d+)$`)

// names reports whether the line is about the partition.
func (m mount) names(p *partition) bool {
	match := firstDisk.FindStringSubmatch(m.source)
	if match != nil {
		return match[1] == strconv.Itoa(p.Number)
	}
	tag, value, _ := strings.Cut(m.source, "=")
	link, ok := strings.CutPrefix(m.source, "/dev/disk/by-")
	if ok {
		tag, value, _ = strings.Cut(link, "/")
	}
	own := map[string]string{"UUID": p.fs.uuid, "LABEL": p.fs.label, "PARTUUID": p.Unique.String(), "PARTLABEL": p.Label}[strings.ToUpper(tag)]
	return own != "" && strings.EqualFold(own, strings.ReplaceAll(strings.Trim(value, `"`), `\040`, " "))
}

// rewriteFstab names every partition by the UUID of its file system. On a mirror that finds the array,
// while a name of the partition finds one half.
func rewriteFstab(fstab string, lay *layout) string {
	missing := map[string]*placed{}
	for _, p := range lay.parts {
		if p.mount != "" {
			missing[p.mount] = p
		}
	}
	var out strings.Builder
	for line := range strings.Lines(fstab) {
		m, ok := parseMount(line)
		if ok && missing[m.path] != nil {
			out.WriteString(mountLine(m, missing[m.path]))
			delete(missing, m.path)
		} else {
			out.WriteString(strings.TrimSuffix(line, "\n") + "\n")
		}
	}
	for _, p := range lay.parts {
		if missing[p.mount] == nil {
			continue
		}
		options, pass := "defaults", 2
		switch {
		case p.ESP():
			options = "umask=0077"
		case p.mount == "/":
			pass = 1
		case p == lay.newVar:
			options = "defaults,x-systemd.growfs"
		}
		m, _ := parseMount(fmt.Sprintf("- %s %s %s 0 %d", p.mount, p.fs.kind, options, pass))
		out.WriteString(mountLine(m, p))
	}
	return out.String()
}

func mountLine(m mount, p *placed) string {
	m.source = "UUID=" + p.fs.uuid
	if p.ESP() && !m.optional() {
		m.options = append(m.options, "nofail") // a running system can do without it
	}
	return m.String()
}
