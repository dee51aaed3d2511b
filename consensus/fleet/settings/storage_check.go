package settings

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// UsesStorage reports whether the settings ask for a mirror, or have data disks made or kept.
func (set Settings) UsesStorage() bool {
	return set.Mirror || len(set.Data) > 0 || set.OldData == KeepData
}

// CheckStorage refuses settings about the mirror and data disks that no machine could use.
func (set Settings) CheckStorage() error {
	if set.OldData != "" && set.OldData != KeepData && set.OldData != EraseData {
		return refusal.Field("old_data", "old_data must be keep or erase, not %.40q", set.OldData)
	}
	if set.Mirror {
		if err := CheckPair(set.Disk); err != nil {
			return err
		}
	}
	if len(set.Data) > maxDataEntries {
		return refusal.Field("data", "too many data sets (%d); the limit is %d", len(set.Data), maxDataEntries)
	}
	for i, d := range set.Data {
		if err := d.check(); err != nil {
			return refusal.Field(fmt.Sprintf("data[%d].%s", i, err.Field), "%s", err.Message)
		}
	}
	return checkMountsTogether(set.Data)
}

// CheckPair refuses a rule or list that cannot pick the two disks of a mirror.
func CheckPair(want string) error {
	if err := checkDiskList(want); err != nil {
		return refusal.Field("disk", "%v", err)
	}
	if n := len(DiskNames(want)); n > 2 {
		return refusal.Field("disk", "%d disks are specified, but a mirror uses two", n)
	}
	return nil
}

// DiskNames returns the serials, WWNs or paths in a list with commas, or nil if the text is a rule.
func DiskNames(want string) []string {
	if rule, _ := ParseDiskRule(want); rule != nil {
		return nil
	}
	names := strings.Split(want, ",")
	for i := range names {
		names[i] = strings.TrimSpace(names[i])
	}
	return names
}

// checkDiskList checks a rule, or names with commas between them.
func checkDiskList(want string) error {
	if len(want) > maxDiskList {
		return fmt.Errorf("the disk list is %d bytes, which exceeds the limit of %d; use a disk rule instead", len(want), maxDiskList)
	}
	if err := CheckDisk(want); err != nil {
		return err
	}
	if words, _ := ruleWords(want); want != "" && len(words) == 0 {
		return fmt.Errorf("invalid disk list %.70q: specify serial numbers, WWNs, paths or a rule (%s)", want, diskRuleHelp)
	}
	seen := map[string]bool{}
	for _, name := range DiskNames(want) {
		switch {
		case name == "":
			return fmt.Errorf("disk list %.70q has an empty entry", want)
		case seen[plain.ToLower(name)]:
			return fmt.Errorf("disk %.70q is listed twice", name)
		}
		if err := CheckDisk(name); err != nil {
			return err
		}
		seen[plain.ToLower(name)] = true
	}
	return nil
}

// check names the field at fault within the entry.
func (d DataDisks) check() *refusal.Error {
	wrong := func(field, format string, args ...any) *refusal.Error {
		return &refusal.Error{Field: field, Message: fmt.Sprintf(format, args...)}
	}
	if err := checkDiskList(d.Disks); err != nil {
		return wrong("disks", "%v", err)
	}
	named := len(DiskNames(d.Disks))
	count := cmp.Or(d.Count, named)
	switch {
	case d.RAID != "" && FewestDisks[d.Level()] == 0:
		return wrong("raid", "unsupported RAID level %.40q; use 0, 1, 5, 6 or 10", d.RAID)
	case count < 0 || count > MaxDataDisks:
		return wrong("count", "invalid disk count %d; a data set must have 1 to %d disks", count, MaxDataDisks)
	case named > 0 && count != named:
		return wrong("count", "the count is %d, but the list has %s; omit the count", d.Count, plain.Count(named, "disk"))
	case count > 0 && count < FewestDisks[d.Level()]:
		return wrong("raid", "%s requires at least %d disks, not %d", RAIDName(d.Level()), FewestDisks[d.Level()], count)
	case !validFilesystem(d.Filesystem):
		return wrong("filesystem", "the filesystem must be ext4 or xfs, not %.40q", d.Filesystem)
	case d.Mount == "" && len(d.Volumes) == 0:
		return wrong("mount", "data disks require a mount point, such as /srv, or volumes")
	case d.Mount != "" && len(d.Volumes) > 0:
		return wrong("mount", "specify either a mount point or volumes, not both")
	case len(d.Volumes) > 0:
		return checkVolumes(d.Volumes)
	case d.Numbered() && d.RAID != "":
		return wrong("mount", "a RAID array has a single mount point, which cannot contain {n}")
	case d.TakesOneDisk() && count > 1:
		return wrong("mount", "%d disks cannot all be mounted at %.70q; specify a RAID level, or add {n} to the mount point", count, d.Mount)
	}
	if err := checkMount(d.mountOf(MaxDataDisks)); err != nil {
		return wrong("mount", "mount point %.70q %v", d.Mount, err)
	}
	return nil
}

func validFilesystem(name string) bool { return name == "" || name == "ext4" || name == "xfs" }

func checkVolumes(volumes []DataVolume) *refusal.Error {
	if len(volumes) > maxDataVolumes {
		return &refusal.Error{Field: "volumes", Message: fmt.Sprintf("too many volumes in one data set (%d); the limit is %d", len(volumes), maxDataVolumes)}
	}
	var percent uint64
	rest := "" // the volume without a size
	for i, v := range volumes {
		wrong := func(field, format string, args ...any) *refusal.Error {
			return &refusal.Error{Field: fmt.Sprintf("volumes[%d].%s", i, field), Message: fmt.Sprintf(format, args...)}
		}
		if err := checkMount(v.Mount); err != nil {
			return wrong("mount", "mount point %.70q %v", v.Mount, err)
		}
		size, ok := ParseVolumeSize(v.Size)
		switch {
		case !validFilesystem(v.Filesystem):
			return wrong("filesystem", "the filesystem must be ext4 or xfs, not %.40q", v.Filesystem)
		case v.Size == "" && rest != "":
			return wrong("size", "volumes %s and %s both have no size, but only one volume can use the remaining space", rest, v.Mount)
		case v.Size == "":
			rest = v.Mount
		case !ok:
			return wrong("size", "invalid size %.40q for volume %s; use the form 200GB, 1.5TB or 30%%", v.Size, v.Mount)
		}
		percent += size.Percent
	}
	switch {
	case percent > 100:
		return &refusal.Error{Field: "volumes", Message: fmt.Sprintf("the volume sizes add up to %d%% of the available space", percent)}
	case percent == 100 && slices.ContainsFunc(volumes, func(v DataVolume) bool { return !strings.HasSuffix(v.Size, "%") }):
		return &refusal.Error{Field: "volumes", Message: "the percentage sizes add up to 100%, which leaves no space for the other volumes"}
	}
	return nil
}

// VolumeSize is in bytes, or a share of the set.
type VolumeSize struct{ Bytes, Percent uint64 }

// ParseVolumeSize reads DataVolume.Size.
func ParseVolumeSize(text string) (VolumeSize, bool) {
	if len(text) > maxVolumeSize {
		return VolumeSize{}, false
	}
	if number, isShare := strings.CutSuffix(text, "%"); isShare {
		percent, err := strconv.ParseUint(number, 10, 8)
		return VolumeSize{Percent: percent}, err == nil && percent >= 1 && percent <= 100
	}
	bytes, ok := ParseSize(strings.ToLower(text))
	return VolumeSize{Bytes: bytes}, ok && bytes > 0
}

// checkMount returns a clause that follows the mount point.
func checkMount(mount string) error {
	unsafe := func(r rune) bool {
		alnum := r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9'
		return !alnum && !strings.ContainsRune("/._-", r)
	}
	holds := func(tree string) bool { return mount == tree || IsBelow(mount, tree) }
	switch {
	case len(mount) > maxMountPoint:
		return fmt.Errorf("exceeds the limit of %d bytes", maxMountPoint)
	case strings.ContainsFunc(mount, unsafe):
		return fmt.Errorf("can contain only letters, digits, dots, dashes, underscores and slashes")
	case !path.IsAbs(mount) || path.Clean(mount) != mount:
		return fmt.Errorf("must be a normalized absolute path; use %.70s", path.Clean("/"+mount))
	case slices.Contains(varMounts, mount):
		return fmt.Errorf("is in use before data disks are mounted; add a /var partition to the image (lpmos image prepare NAME --var), or choose a directory such as /var/lib/docker")
	case mount == "/" || slices.ContainsFunc(systemTrees, holds):
		return fmt.Errorf("is reserved for the OS; choose a directory such as /srv")
	}
	return nil
}

// IsBelow reports whether a mount point lies inside another.
func IsBelow(mount, parent string) bool { return strings.HasPrefix(mount, parent+"/") }

// checkMountsTogether refuses mount points that would hide each other, or give two things one name. Each
// entry has been checked by itself.
func checkMountsTogether(entries []DataDisks) error {
	mountNamed := map[string]string{}
	mountBelow := map[string]string{} // by each folder above it
	for i, d := range entries {
		field := fmt.Sprintf("data[%d]", i)
		for _, mount := range d.mounts() {
			name := StorageName(mount)
			switch other := mountNamed[name]; {
			case other == mount:
				return refusal.Field(field, "mount point %s is specified twice", mount)
			case other != "":
				return refusal.Field(field, "the disks or volumes at %s and %s would both be named %s; change one mount point", other, mount, name)
			case mountBelow[mount] != "":
				return refusal.Field(field, "%s would hide %s, which is mounted earlier; list %[1]s first", mount, mountBelow[mount])
			}
			if err := checkMount(mount); err != nil { // /lib{n} has /lib64
				return refusal.Field(field, "mount point %s %v", mount, err)
			}
			mountNamed[name] = mount
			for above := path.Dir(mount); above != "/"; above = path.Dir(above) {
				mountBelow[above] = mount
			}
		}
	}
	return nil
}
