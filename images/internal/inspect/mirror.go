package inspect

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/wire"
)

// tools lists the programs for data disks that the system has.
func (l *inspector) tools() (found []wire.Tool) {
	if l.system == nil {
		return nil
	}
	for _, tool := range []wire.Tool{wire.ToolLVM, wire.ToolMdadm, wire.ToolExt4, wire.ToolXFS} {
		holds := func(dir string) bool { return hasFile(l.system, dir+string(tool)) }
		if slices.ContainsFunc([]string{"usr/sbin/", "sbin/", "usr/bin/"}, holds) {
			found = append(found, tool)
		}
	}
	return found
}

// whyNoMirror returns a clause that says why the OS would not boot from the RAID arrays that the agent writes, or would
// use only one half of them. It returns "" if the image is ready. Problems that preparing the image cannot fix are
// reported first.
func (l *inspector) whyNoMirror() string {
	f := l.facts
	switch {
	case f.Config.Ignition() || f.Config.Talos():
		return "the OS partitions the disk itself"
	case f.Config == wire.ConfigWindows:
		return "the OS is not Linux"
	case l.system == nil:
		return l.whyNoSystem()
	case f.Table != "gpt":
		return "the partition table is not GPT"
	case f.Partitions[l.systems[0]].Filesystem == "lvm2":
		return "the root filesystem is on LVM"
	case !hasFile(l.system, strings.TrimPrefix(wire.MirrorMark, "/")):
		return "the image was not prepared for mirroring"
	case !slices.Contains(f.Tools, wire.ToolMdadm):
		return "mdadm is not installed"
	case l.rootByDisk != "":
		return "the bootloader ties the root filesystem to a single disk: " + l.rootByDisk
	}
	for _, e := range l.fstab {
		number := l.partitionOf(e)
		switch {
		case e.path == "" && number > 0:
			return fmt.Sprintf("swap partition %d would not be mirrored", number)
		case strings.HasPrefix(e.tag, "PART") && number > 0, e.tag == "" && diskDevice.MatchString(e.value):
			return "/etc/fstab refers to a partition on a single disk: " + e.source()
		}
	}
	for _, p := range l.table.Partitions {
		why := l.whyNoArray(p)
		if why != "" {
			return why
		}
	}
	return ""
}

// whyNoArray says what keeps a partition from becoming an array, if it has to be one.
func (l *inspector) whyNoArray(p disk.Partition) string {
	mount, size := l.mountOf(p.Number), l.filesystems[p.Number].bytes
	switch {
	case mount == "" && (p.ESP() || p.Type == "Linux extended boot"):
		// systemd would find the partition by its type, and bootloader updates would reach one disk at most.
		return fmt.Sprintf("/etc/fstab does not mount boot partition %d", p.Number)
	case mount == "":
		return ""
	case size == 0:
		return fmt.Sprintf("the filesystem size of partition %d (%s) is unknown", p.Number, mount)
	case p.Size < wire.MirrorRoom || size > uint64(p.Size-wire.MirrorRoom):
		return fmt.Sprintf("the filesystem on partition %d (%s) leaves no room for a RAID superblock", p.Number, mount)
	}
	return ""
}

// diskDevice matches the names of disks and their partitions, but not those of optical drives, zram or arrays.
var diskDevice = lazyregexp.New(`^/dev/((sd|vd|xvd|hd)[a-z]|nvme|mmcblk|disk/by-(id|path)/)`)

// rootWord matches the root= of a kernel line, outside comments.
var rootWord = lazyregexp.New(`(?m)^[ \t]*#.*|\broot=["']?([A-Za-z0-9/=:._-]{1,80})`)

// noteRoot remembers a kernel line that would mount one half of a mirror. With UUID= or LABEL= only the array is found.
func (l *inspector) noteRoot(menu []byte) {
	for _, match := range rootWord.FindAllSubmatch(menu, 4096) {
		tag, value := splitSource(string(match[1]))
		if strings.HasPrefix(tag, "PART") || (tag == "" && diskDevice.MatchString(value)) {
			l.rootByDisk = "root=" + string(match[1])
		}
	}
}
