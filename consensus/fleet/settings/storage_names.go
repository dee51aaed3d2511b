package settings

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// What an entry of Settings.Data comes to, whatever the machine. A later install finds data disks by these
// names, so the way in which they are made is permanent.

// Level is the RAID level as the kernel names it, whether it was given as "1" or as "raid1".
func (d DataDisks) Level() wire.RAIDLevel {
	if d.RAID == "" {
		return ""
	}
	return wire.RAIDLevel("raid" + strings.TrimPrefix(strings.ToLower(string(d.RAID)), "raid"))
}

// RAIDName is such as "RAID 1".
func RAIDName(level wire.RAIDLevel) string {
	return "RAID " + strings.TrimPrefix(string(level), "raid")
}

// Numbered reports whether each disk becomes a set of its own.
func (d DataDisks) Numbered() bool { return strings.Contains(d.Mount, "{n}") }

// TakesOneDisk reports whether the entry is a single disk at one mount point.
func (d DataDisks) TakesOneDisk() bool { return d.RAID == "" && len(d.Volumes) == 0 && !d.Numbered() }

// MostSets is how many sets the entry can make.
func (d DataDisks) MostSets() int {
	if !d.Numbered() {
		return 1
	}
	return cmp.Or(d.Count, len(DiskNames(d.Disks)), MaxDataDisks)
}

func (d DataDisks) mountOf(n int) string { return strings.ReplaceAll(d.Mount, "{n}", strconv.Itoa(n)) }

// mounts returns every mount point that the entry can have, in order.
func (d DataDisks) mounts() (mounts []string) {
	for n := 1; n <= d.MostSets(); n++ {
		for _, v := range d.VolumesOf(n) {
			mounts = append(mounts, v.Mount)
		}
	}
	return mounts
}

// Label names the entry in sentences.
func (d DataDisks) Label() string {
	if d.Mount != "" {
		return d.Mount
	}
	return strings.Join(d.mounts(), ", ")
}

// VolumesOf returns the file systems of the entry's nth set, without their sizes.
func (d DataDisks) VolumesOf(n int) []wire.DataVolume {
	filesystem := cmp.Or(d.Filesystem, "ext4")
	if len(d.Volumes) == 0 {
		return []wire.DataVolume{{Filesystem: filesystem, Mount: d.mountOf(n)}}
	}
	var volumes []wire.DataVolume
	for _, v := range d.Volumes {
		volumes = append(volumes, wire.DataVolume{Name: StorageName(v.Mount), Filesystem: cmp.Or(v.Filesystem, filesystem), Mount: v.Mount})
	}
	return volumes
}

// SetName is the name of the entry's nth set. That of a volume group has an ending, since LVM refuses the
// names of all that is in /dev.
func (d DataDisks) SetName(n int) string {
	if len(d.Volumes) == 0 {
		return StorageName(d.mountOf(n))
	}
	return StorageName(slices.Min(d.mounts())) + groupEnding
}

// StorageName turns a mount point into a name that md, LVM and GPT all take: "var-lib-docker". It has no
// underscores, with which LVM marks its own volumes.
func StorageName(mount string) string {
	separates := func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') }
	name := strings.Join(strings.FieldsFunc(strings.ToLower(mount), separates), "-")
	if isReservedName(name) {
		name = strings.TrimSuffix("data-"+name, "-")
	}
	if strings.HasSuffix(name, groupEnding) {
		name += "-data"
	}
	if len(name) > maxStorageName {
		sum := sha256.Sum256([]byte(mount))
		name = fmt.Sprintf("%s%x", name[:maxStorageName-6], sum[:3])
	}
	return name
}

// isReservedName reports whether the system's arrays have the name, or mdadm would read it as the number of
// a device, or LVM refuses it.
func isReservedName(name string) bool {
	switch strings.TrimRight(name, "0123456789") {
	case "", "d", "md", "md-d":
		return true
	}
	isSystem := name == "root" || name == "esp" || name == "boot" || name == "var"
	return isSystem || strings.HasPrefix(name, "snapshot") || strings.HasPrefix(name, "pvmove")
}
