package answers

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/wire"
)

// DiskName is how udev knows a disk, whatever the kernel calls it (60-persistent-storage.rules).
type DiskName struct {
	Link string // below /dev/disk
	// Key is a udev property that has Value only for this disk.
	Key, Value string
}

// NameOfDisk returns the name of one of a machine's disks.
func NameOfDisk(d wire.Disk, all []wire.Disk) (DiskName, error) {
	others := slices.DeleteFunc(slices.Clone(all), func(other wire.Disk) bool { return other.ID() == d.ID() })
	byID := nameByID(d)
	isUnique := !slices.ContainsFunc(others, func(other wire.Disk) bool { return nameByID(other).Link == byID.Link })
	if byID.Link != "" && isUnique {
		return byID, nil
	}
	hasPath := func(path string) bool {
		return slices.ContainsFunc(others, func(other wire.Disk) bool { return other.Path == path })
	}
	// systemd makes no link for the path of a Xen disk.
	if d.Path == "" || d.Transport == "xen" || hasPath(d.Path) {
		return DiskName{}, fmt.Errorf("disk %s has no name that stays the same in another OS: "+
			"udev makes one of a unique WWN, a virtio disk's serial number, or the disk's place on its bus", d.ID())
	}
	name := DiskName{Link: "/dev/disk/by-path/" + d.Path, Key: "ID_PATH", Value: d.Path}
	if firstOnATAPort.MatchString(d.Path) {
		// Since version 246, udev adds the device's number. It keeps the short link, which is the only one in RHEL 8,
		// but gives that to the port's second disk as well.
		name.Value += ".0"
		if hasPath(d.Path + ".1") {
			name.Link += ".0"
		}
	}
	return name, nil
}

var firstOnATAPort = lazyregexp.New(`-ata-\d+$`)

// nameByID is empty if udev makes no link from the disk's own identifiers, or only one that includes its model.
func nameByID(d wire.Disk) DiskName {
	wwn := strings.ToLower(d.WWN)
	kind, number, _ := strings.Cut(wwn, ".")
	var prefix string
	var name DiskName
	switch {
	case d.Transport == "usb": // udev asks a USB bridge for no WWN
	case d.Transport == "nvme":
		if slices.Contains([]string{"eui", "uuid", "naa"}, kind) {
			prefix, name = "nvme-", DiskName{Key: "ID_WWN", Value: wwn}
		}
	case kind == "naa":
		prefix, name = "wwn-", DiskName{Key: "ID_WWN_WITH_EXTENSION", Value: "0x" + number}
	case strings.HasPrefix(wwn, "0x"):
		prefix, name = "wwn-", DiskName{Key: "ID_WWN_WITH_EXTENSION", Value: wwn}
	case d.Transport == "virtio" && strings.HasPrefix(d.Name, "vd"): // and not virtio-scsi
		prefix, name = "virtio-", DiskName{Key: "ID_SERIAL", Value: d.Serial}
	}
	if !plain.IsWord(name.Value) || strings.ContainsAny(name.Value, "/:") {
		return DiskName{}
	}
	name.Link = "/dev/disk/by-id/" + prefix + name.Value
	return name
}
