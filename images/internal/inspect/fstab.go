package inspect

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/wire"
)

// maxFstab is how many bytes of an fstab are read.
const maxFstab = 64 << 10

// fstabEntry is a line of fstab(5).
type fstabEntry struct {
	tag   string // "UUID", "LABEL", "PARTUUID" or "PARTLABEL"; empty for anything else
	value string // of the tag, or else the whole source
	path  string // empty for swap
}

func (e fstabEntry) source() string {
	if e.tag == "" {
		return e.value
	}
	return e.tag + "=" + e.value
}

func parseFstab(text string) (entries []fstabEntry) {
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) < 2 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		var e fstabEntry
		e.tag, e.value = splitSource(unescape(fields[0]))
		switch {
		case len(fields) > 2 && fields[2] == "swap":
		case strings.HasPrefix(fields[1], "/"):
			e.path = path.Clean(unescape(fields[1]))
		default:
			continue
		}
		entries = append(entries, e)
	}
	return entries
}

// splitSource takes a link of udev, such as /dev/disk/by-uuid/…, for the tag that it stands for.
func splitSource(source string) (tag, value string) {
	for _, tag := range []string{"UUID", "LABEL", "PARTUUID", "PARTLABEL"} {
		for _, prefix := range []string{tag + "=", "/dev/disk/by-" + strings.ToLower(tag) + "/"} {
			if strings.HasPrefix(source, prefix) {
				return tag, strings.Trim(source[len(prefix):], `"'`)
			}
		}
	}
	return "", source
}

// escaped is a byte as fstab writes it, in octal, or as udev does in its links.
var escaped = lazyregexp.New(`\\([0-3][0-7]{2}|x[0-9a-fA-F]{2})`)

func unescape(field string) string {
	return escaped.ReplaceAllStringFunc(field, func(code string) string {
		b, _ := strconv.ParseUint("0"+code[1:], 0, 8) // the pattern lets nothing else through
		return string([]byte{byte(b)})
	})
}

// partitionOf returns the number of the partition that an entry names by a tag, or 0.
func (l *inspector) partitionOf(e fstabEntry) int {
	if e.tag == "" || e.value == "" {
		return 0
	}
	for i, p := range l.table.Partitions {
		var named bool
		switch e.tag {
		case "UUID":
			named = strings.EqualFold(e.value, l.filesystems[p.Number].uuid)
		case "LABEL":
			named = e.value == l.facts.Partitions[i].FSLabel
		case "PARTUUID":
			named = strings.EqualFold(e.value, l.table.PartUUID(p))
		case "PARTLABEL":
			named = e.value == p.Label
		}
		if named {
			return p.Number
		}
	}
	return 0
}

// mounts notes where the system mounts its partitions, in their order. A partition that is mounted
// several times, as with subvolumes, counts with its first place.
func (l *inspector) mounts() {
	if l.system == nil {
		return
	}
	text, _ := l.system.ReadFile("etc/fstab", maxFstab) // a system can do without one
	l.fstab = parseFstab(string(text))
	places := map[int]string{}
	for _, e := range slices.Backward(l.fstab) {
		if e.path != "" {
			places[l.partitionOf(e)] = disk.Clean(e.path)
		}
	}
	// The kernel line mounts the root, whatever fstab says.
	root := l.facts.Partitions[l.systems[0]]
	if root.Filesystem != "lvm2" {
		places[root.Number] = "/"
	}
	for _, p := range l.facts.Partitions {
		if places[p.Number] != "" {
			l.facts.Mounts = append(l.facts.Mounts, wire.ImageMount{Partition: p.Number, Path: places[p.Number]})
		}
	}
}

// mountOf returns where the system mounts a partition, or "".
func (l *inspector) mountOf(number int) string {
	for _, m := range l.facts.Mounts {
		if m.Partition == number {
			return m.Path
		}
	}
	return ""
}

// varPartition is the number of the last partition if that is /var and can grow, or else 0.
func (l *inspector) varPartition() int {
	last := l.last()
	if last < 0 || l.facts.Root != 0 || l.setup != "" {
		return 0
	}
	number := l.table.Partitions[last].Number
	logical := l.table.Kind == "mbr" && number > 4
	if logical || l.mountOf(number) != "/var" {
		return 0
	}
	return number
}
