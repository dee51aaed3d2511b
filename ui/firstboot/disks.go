package firstboot

import (
	"slices"
	"strings"

	"github.com/coreos/ignition/v2/config/util"
	"github.com/coreos/ignition/v2/config/v3_5/types"

	"github.com/lpmos/lpmos/agent/plain/yamlfile"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

// DiskKeys lists the keys by which user data of any format may erase disks at the first boot.
func DiskKeys(userData string) []string {
	if !Handles(userData) {
		return cloudinit.DiskKeys(userData)
	}
	filled := wire.FillValues(userData, func(v wire.Variable) string { return standIn + v.Name })
	if wire.FormatOf(userData) == wire.FormatTalos {
		return talosDiskKeys(filled)
	}
	config, _, _ := parseIgnition(filled, false) // Check reports the error
	return ignitionDiskKeys(config.Storage)
}

// ignitionDiskKeys leaves out the usual way to add a partition to the OS disk, and to format that partition.
func ignitionDiskKeys(storage types.Storage) (keys []string) {
	const bootDisk = "/dev/disk/by-id/coreos-boot-disk"
	var own []string
	for _, d := range storage.Disks {
		if d.Device != bootDisk {
			keys = []string{"storage.disks"}
			continue
		}
		for _, p := range d.Partitions {
			if p.Label != nil {
				own = append(own, "/dev/disk/by-partlabel/"+*p.Label)
			}
		}
	}
	own = append(own, "/dev/disk/by-partlabel/root", "/dev/disk/by-label/root", "/dev/disk/by-label/ROOT")
	// Devices under /dev/mapper and /dev/md are checked through their underlying devices.
	isOther := func(device string) bool {
		isVirtual := strings.HasPrefix(device, "/dev/mapper/") || strings.HasPrefix(device, "/dev/md/")
		return !isVirtual && !slices.Contains(own, device)
	}
	wipesFilesystem := func(f types.Filesystem) bool { return util.IsTrue(f.WipeFilesystem) && isOther(f.Device) }
	if slices.ContainsFunc(storage.Filesystems, wipesFilesystem) {
		keys = append(keys, "storage.filesystems")
	}
	wipesVolume := func(l types.Luks) bool { return util.IsTrue(l.WipeVolume) && l.Device != nil && isOther(*l.Device) }
	if slices.ContainsFunc(storage.Luks, wipesVolume) {
		keys = append(keys, "storage.luks")
	}
	takesOther := func(r types.Raid) bool {
		return slices.ContainsFunc(r.Devices, func(d types.Device) bool { return isOther(string(d)) })
	}
	if slices.ContainsFunc(storage.Raid, takesOther) {
		keys = append(keys, "storage.raid")
	}
	return keys
}

func talosDiskKeys(text string) []string {
	roots, _ := yamlfile.Parse(text) // Check warns of the error
	for _, root := range roots {
		disks := child(child(root, "machine"), "disks")
		if disks != nil && len(disks.Content) > 0 {
			return []string{"machine.disks"}
		}
	}
	return nil
}
