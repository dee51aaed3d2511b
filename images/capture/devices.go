package capture

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/images/examine"
)

// mount is a line of /proc/self/mountinfo.
type mount struct {
	number  string // major:minor
	subtree string // of the filesystem; "/" unless it is a bind mount
	dir     string
	options []string
	fsType  string
	source  string
	isBind  bool // it shows a part of a filesystem, or one that has its own mount point elsewhere
}

// parseMounts returns the mounts with parents first. Of those in the same place, it returns the topmost.
func parseMounts(text, fstab string) (mounts []mount) {
	byDir := map[string]mount{}
	var oldestFirst []string
	for line := range strings.Lines(text) {
		before, after, _ := strings.Cut(line, " - ")
		f, rest := strings.Fields(before), strings.Fields(after)
		if len(f) >= 6 && len(rest) >= 2 {
			m := mount{number: f[2], subtree: unescapeOctal(f[3]), dir: unescapeOctal(f[4]), options: strings.Split(f[5], ","),
				fsType: rest[0], source: unescapeOctal(rest[1])}
			byDir[m.dir] = m
			oldestFirst = append(oldestFirst, m.dir)
		}
	}
	// The kernel does not tell a bind mount of a whole filesystem from the original, so fstab decides, and then the age.
	originals := map[string]string{} // by device number
	for _, dir := range slices.Concat([]string{"/"}, fstabMountPoints(fstab), oldestFirst) {
		if m := byDir[dir]; m.subtree == "/" && originals[m.number] == "" {
			originals[m.number] = dir
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(byDir)) {
		m := byDir[dir]
		m.isBind = originals[m.number] != dir
		mounts = append(mounts, m)
	}
	return mounts
}

// fstabMountPoints leaves out bind mounts.
func fstabMountPoints(fstab string) (dirs []string) {
	for line := range strings.Lines(fstab) {
		if m, isMount := examine.ParseMount(line); isMount && !isBindLine(m) {
			dirs = append(dirs, m.Path)
		}
	}
	return dirs
}

func isBindLine(m examine.Mount) bool {
	return slices.Contains(m.Options, "bind") || slices.Contains(m.Options, "rbind")
}

var octalEscape = lazyregexp.New(`\\[0-3][0-7][0-7]`)

func unescapeOctal(text string) string {
	return octalEscape.ReplaceAllStringFunc(text, func(escape string) string {
		b, _ := strconv.ParseUint(escape[1:], 8, 8) // the pattern has checked it
		return string([]byte{byte(b)})
	})
}

// device is a block device of the source.
type device struct {
	name    string // such as /dev/mapper/rl-root
	kind    string // disk, part, lvm, crypt, raid1, ...
	number  string // major:minor
	bytes   int64
	sector  int
	parents []*device

	fsType, uuid, label string // only for those on the OS disk
}

// parseDevices reads the output of lsblk, which repeats a device for each of its parents, and lists parents first.
func parseDevices(text string) map[string]*device {
	devices := map[string]*device{}
	for line := range strings.Lines(text) {
		f := strings.Split(strings.TrimSpace(line), " ")
		if len(f) != 7 {
			continue
		}
		parent := devices[f[1]]
		d := devices[f[0]]
		if d == nil {
			d = &device{name: f[2], kind: f[3], number: f[4]}
			d.bytes, _ = strconv.ParseInt(f[5], 10, 64) // a disk without a size has no partition table
			d.sector, _ = strconv.Atoi(f[6])
			devices[f[0]] = d
		}
		if parent != nil && !slices.Contains(d.parents, parent) {
			d.parents = append(d.parents, parent)
		}
	}
	return devices
}

// stack returns the device and all that it is built on.
func (d *device) stack() []*device {
	stack := []*device{d}
	for i := 0; i < len(stack); i++ {
		for _, parent := range stack[i].parents {
			if !slices.Contains(stack, parent) {
				stack = append(stack, parent)
			}
		}
	}
	return stack
}

func (d *device) disks() []*device {
	return slices.DeleteFunc(d.stack(), func(below *device) bool { return len(below.parents) > 0 })
}

// partitionNumber is 0 unless the device is a partition.
func (d *device) partitionNumber() int {
	if d.kind != "part" {
		return 0
	}
	number, _ := strconv.Atoi(d.name[len(strings.TrimRight(d.name, "0123456789")):])
	return number
}

// deviceOf returns nil for a filesystem that is on no block device.
func (m *machine) deviceOf(mounted mount) *device {
	for _, d := range m.devices {
		if d.number == mounted.number || d.name == mounted.source { // btrfs has a number of its own
			return d
		}
	}
	return nil
}

var backslashEscape = lazyregexp.New(`\\(.)`)

// addFilesystems reads the output of blkid -o export.
func addFilesystems(devices []*device, text string) {
	for block := range strings.SplitSeq(text, "\n\n") {
		tags := parsePairs(backslashEscape.ReplaceAllString(block, "$1"), "=")
		for _, d := range devices {
			if d.name == tags["DEVNAME"] {
				d.fsType, d.uuid, d.label = tags["TYPE"], tags["UUID"], tags["LABEL"]
			}
		}
	}
}
