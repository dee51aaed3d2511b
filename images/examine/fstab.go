package examine

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// Mount is a line of fstab.
type Mount struct {
	Source, Path, kind string
	Options            []string
	rest               []string // for dump and fsck
}

func ParseMount(line string) (Mount, bool) {
	f := strings.Fields(line)
	if len(f) < 3 || strings.HasPrefix(f[0], "#") {
		return Mount{}, false
	}
	m := Mount{Source: f[0], Path: path.Clean(f[1]), kind: f[2], Options: []string{"defaults"}}
	if len(f) > 3 {
		m.Options, m.rest = strings.Split(f[3], ","), f[4:]
	}
	if m.kind == "swap" {
		m.Path = "swap"
	}
	return m, true
}

func (m Mount) String() string {
	return strings.Join(append([]string{m.Source, m.Path, m.kind, strings.Join(m.Options, ",")}, m.rest...), " ") + "\n"
}

func (m Mount) onDevice() bool {
	return strings.HasPrefix(m.Source, "/dev/") || strings.Contains(m.Source, "=")
}

// Optional reports whether the system starts without it.
func (m Mount) Optional() bool {
	return slices.Contains(m.Options, "nofail") || slices.Contains(m.Options, "noauto")
}

// firstDisk matches the kernel's names for a partition of the first disk.
var firstDisk = lazyregexp.New(`^/dev/(?:[shv]da|xvda|nvme0n1p|mmcblk0p)(\d+)$`)

// Names reports whether the line is about the partition.
func (m Mount) Names(p *Volume) bool {
	match := firstDisk.FindStringSubmatch(m.Source)
	if match != nil {
		return match[1] == strconv.Itoa(p.Number)
	}
	tag, value, _ := strings.Cut(m.Source, "=")
	link, ok := strings.CutPrefix(m.Source, "/dev/disk/by-")
	if ok {
		tag, value, _ = strings.Cut(link, "/")
	}
	own := map[string]string{"UUID": p.FS.UUID, "LABEL": p.FS.Label, "PARTUUID": p.Unique.String(), "PARTLABEL": p.Label}[strings.ToUpper(tag)]
	return own != "" && strings.EqualFold(own, strings.ReplaceAll(strings.Trim(value, `"`), `\040`, " "))
}

// Subvolume is the path of the one that the line mounts, or "" for the default one.
func (m Mount) Subvolume() string {
	for _, option := range m.Options {
		name, found := strings.CutPrefix(option, "subvol=")
		if found {
			return name
		}
	}
	return ""
}
