package takeover

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// configDrives finds the volumes that cloud-init would read, on the disks and in the optical drives. identify returns
// the filesystem and the label of a whole device.
func (l linux) configDrives(disks []wire.Disk, identify func(name string, size int64) (kind, label string)) []wire.ConfigDrive {
	var drives []wire.ConfigDrive
	add := func(name string, id wire.DiskID, kind, label string) {
		drive := wire.ConfigDrive{Name: name, Label: strings.ToLower(label), Disk: id}
		hasLabel := drive.Label == disk.SeedLabel || drive.Label == wire.ConfigDriveLabel
		if hasLabel && (kind == "vfat" || kind == "iso9660") && !slices.Contains(drives, drive) {
			drives = append(drives, drive)
		}
	}
	for _, d := range disks {
		if len(d.Contents.Signatures) > 0 {
			kind, label := identify(d.Name, int64(d.SizeBytes))
			add(d.Name, d.ID(), kind, label)
		}
		for _, p := range d.Contents.Partitions {
			add(d.Name, d.ID(), p.Filesystem, p.FSLabel)
		}
	}
	for _, name := range l.probe.List("sys/block") {
		if strings.HasPrefix(name, "sr") {
			sectors, _ := strconv.ParseInt(l.text("sys/block/"+name+"/size"), 10, 64)
			kind, label := identify(name, sectors*512)
			add(name, wire.DiskID{}, kind, label)
		}
	}
	return drives
}

func identifyDevice(name string, size int64) (kind, label string) {
	// Without O_NONBLOCK, the kernel would close an optical drive's tray and wait for a disc.
	f, err := os.OpenFile("/dev/"+name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return "", ""
	}
	defer func() { _ = f.Close() }()
	return disk.Open(&disk.Tolerant{R: f}, 0, size).Identify()
}
