package planner

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// ignitionStorage is what an Ignition file says of disks.
type ignitionStorage struct {
	Disks []struct {
		Device     string
		Partitions []struct{ Label string }
	}
	RAID []struct {
		Name    string
		Devices []string
	}
	LUKS        []struct{ Device string }
	Filesystems []struct{ Device, Label string }
}

// checkIgnitionStorage refuses user data that describes the disks of the mirror, or the system's own file systems.
// Ignition would merge it over the mirror, and the result would not be what the plan says.
func checkIgnitionStorage(p *wire.Plan, m *planning.Machine) error {
	var file struct{ Storage ignitionStorage }
	_ = json.Unmarshal([]byte(p.FirstBoot.FilledUserData()), &file) // Ignition's own parser has already validated it
	ownLayout := func(what, name string) error {
		return invalid("user_data", found("ignition_describes_mirror", "what", what, "name", name))
	}
	var devices []string
	for _, array := range file.Storage.RAID {
		if array.Name == wire.CoreOSBoot || array.Name == wire.CoreOSRoot {
			return ownLayout("the array", array.Name)
		}
		devices = append(devices, array.Devices...)
	}
	for _, d := range file.Storage.Disks {
		for _, part := range d.Partitions {
			if isCoreOSPartition(part.Label) {
				return ownLayout("the partition", part.Label)
			}
		}
		devices = append(devices, d.Device)
	}
	for _, fs := range file.Storage.Filesystems {
		if isCoreOSFilesystem(fs.Label) {
			return ownLayout("the filesystem", fs.Label)
		}
		devices = append(devices, fs.Device)
	}
	for _, volume := range file.Storage.LUKS {
		devices = append(devices, volume.Device)
	}
	for _, device := range devices {
		if !besideMirror(device, p, m) {
			return invalid("user_data", found("ignition_uses_mirror_device", "device", device, "machine", m.Name))
		}
	}
	return nil
}

// besideMirror reports whether a device is certainly no part of the mirror. A name such as /dev/sdb can be any disk.
func besideMirror(device string, p *wire.Plan, m *planning.Machine) bool {
	slash := strings.LastIndex(device, "/") + 1
	folder, name := device[:slash], device[slash:]
	switch folder {
	case "/dev/disk/by-partlabel/":
		return !isCoreOSPartition(name) && !isCoreOSFilesystem(name)
	case "/dev/md/":
		return name != wire.CoreOSBoot && name != wire.CoreOSRoot
	case "/dev/disk/by-label/":
		return name != "root" // Butane mounts "boot" in this way for GRUB's passwords, also on a mirror
	case "/dev/disk/by-uuid/", "/dev/disk/by-partuuid/", "/dev/mapper/":
		return true
	}
	whole, _, _ := strings.Cut(device, "-part")
	return slices.ContainsFunc(m.Inventory.Disks, func(d wire.Disk) bool {
		return isNamed(d, whole) && d.ID() != p.Erase.DiskID && d.ID() != p.Storage.Mirror.Second
	})
}
