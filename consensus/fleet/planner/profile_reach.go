package planner

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// An installer that is bound to its disks still clears the storage that it finds on them, and that storage may reach
// other disks. This file works out which. docs/tested.md says which of these habits were observed, and which were read.

// reach is what an installer does about storage beyond the disks that it is given.
type reach struct {
	// It writes to every member of a RAID array, a volume group or a bcache set that includes one of its disks.
	clearsArrays, clearsGroups, clearsCaches bool
	// stopsAtWideGroup is for partman-lvm, which refuses a volume group that is not wholly on one device.
	stopsAtWideGroup bool
	// rescans is for partman, unless the other disks are hidden from it. After it has removed an array or volume group,
	// it may put the bootloader on any ESP. With an array, it also deletes every volume group of the machine.
	rescans bool
	// stopsAtHiddenMember is for Anaconda, which cannot release storage that includes a disk it must ignore.
	stopsAtHiddenMember bool
	// stopsAtNamesakes is for installers that cannot handle two volume groups of one name.
	stopsAtNamesakes bool
	// stopsAtFirmwareRAID is for installers that offer the array in place of its members.
	stopsAtFirmwareRAID bool
	// renames are the names that it needs for its own groups, and takes from those on any disk.
	renames []wire.Group
}

// addDangers takes over what another file could make the installer write.
func (r *reach) addDangers(other reach) {
	r.clearsArrays = r.clearsArrays || other.clearsArrays
	r.clearsGroups = r.clearsGroups || other.clearsGroups
	r.clearsCaches = r.clearsCaches || other.clearsCaches
	r.renames = append(r.renames, other.renames...)
}

// cleared names the storage through which the installer would write to the other disk, or returns "".
func (r reach) cleared(given, other wire.Disk, all []wire.Disk) string {
	switch {
	case r.clearsArrays && (mayShareRAID(given, other) || mayBeStacked(given, other, all) || mayBeStacked(other, given, all)):
		return "RAID array"
	case r.clearsGroups && mayShareGroup(given, other, all):
		return "volume group"
	case r.clearsCaches && mayShareCache(given, other, all):
		return "bcache set"
	}
	return ""
}

// mayShareCache reports whether bcache may connect two disks. The agent does not read what a bcache device holds, so
// that may be the member that an array or volume group seems to lack.
func mayShareCache(a, b wire.Disk, all []wire.Disk) bool {
	if hasStorage(a, "bcache") {
		return hasStorage(b, "bcache") || lacksMember(b, all)
	}
	return hasStorage(b, "bcache") && lacksMember(a, all)
}

// mayBeStacked reports whether an array on one disk may be the member that storage on the other seems to lack.
func mayBeStacked(a, b wire.Disk, all []wire.Disk) bool {
	isUnread := func(g wire.Group) bool { return g.Array != "" && g.ID == "" }
	return slices.ContainsFunc(volumeGroupsOver(a, all), isUnread) && lacksMember(b, all)
}

// foundByRescan reports whether partman would write to the other disk after it has cleared the given one.
func foundByRescan(given, other wire.Disk, all []wire.Disk) bool {
	hasESP := slices.ContainsFunc(other.Contents.Partitions, func(p wire.Partition) bool { return p.Type == "EFI system" })
	if hasStorage(given, "md") {
		return hasESP || len(volumeGroupsOver(other, all)) > 0
	}
	return hasESP && hasStorage(given, "lvm2")
}

// lacksMember reports whether a Linux RAID or volume group on the disk may have a member that no disk shows.
func lacksMember(d wire.Disk, all []wire.Disk) bool {
	if hasStorage(d, "md") && !d.ArraysWithin("md", all, nil) {
		return true
	}
	return slices.ContainsFunc(volumeGroupsOver(d, all), func(g wire.Group) bool { return g.Volumes == 0 || volumesSeen(g, all) < g.Volumes })
}

// volumesSeen counts the physical volumes of a group. One in an array counts once, however many members show it.
func volumesSeen(g wire.Group, all []wire.Disk) (count int) {
	arrays := map[string]bool{}
	for _, holder := range all {
		for _, other := range groupsOn(holder) {
			switch {
			case other.Kind != g.Kind || other.ID != g.ID:
			case other.Array == "":
				count++
			default:
				arrays[other.Array] = true
			}
		}
	}
	return count + len(arrays)
}

// obstacle says why the installer would stop, or change a disk that it does not erase. It is nil if it would not.
func (r reach) obstacle(m *planning.Machine, given, kept []wire.Disk) *wire.Finding {
	all := m.Inventory.Disks
	for _, d := range given {
		name := d.ID().String()
		shared := disksWhere(kept, func(other wire.Disk) bool { return mayShareRAID(d, other) || mayShareGroup(d, other, all) })
		rescanned := disksWhere(kept, func(other wire.Disk) bool { return foundByRescan(d, other, all) })
		switch {
		case r.stopsAtFirmwareRAID && (hasStorage(d, "isw-raid") || hasStorage(d, "ddf-raid")):
			return orEmptyFirst(found("installer_hides_raid_member", "disk", name), m, d)
		case r.stopsAtWideGroup && hasWideGroup(d, all):
			return orEmptyFirst(found("installer_stops_at_group", "disk", name), m, d)
		case r.rescans && len(rescanned) > 0:
			return orEmptyFirst(found("installer_rescans", "disk", name, "others", listed(rescanned)), m, d)
		case r.stopsAtHiddenMember && len(shared) > 0:
			return orEmptyFirst(found("installer_stops_at_member", "disk", name, "others", listed(shared)), m, d)
		}
	}
	for _, d := range kept {
		for _, g := range groupsOn(d) {
			if why := r.nameConflict(m, d, g); why != nil {
				return why
			}
		}
	}
	return nil
}

// nameConflict is obstacle for the name of a group on a kept disk.
func (r reach) nameConflict(m *planning.Machine, d wire.Disk, g wire.Group) *wire.Finding {
	disk, storage := d.ID().String(), groupWords[g.Kind]
	for _, wanted := range r.renames {
		switch {
		case g.Kind != wanted.Kind:
		case g.Name == wanted.Name:
			return orEmptyFirst(found("installer_renames_group", "storage", storage, "name", g.Name, "disk", disk), m, d)
		case g.ID == "" && g.Array != "":
			return orEmptyFirst(found("installer_may_rename_nested", "storage", storage, "name", wanted.Name, "disk", disk), m, d)
		case g.ID == "":
			return found("installer_may_rename_group", "storage", storage, "name", wanted.Name, "disk", disk, "machine", m.Name)
		}
	}
	if !r.stopsAtNamesakes || g.Kind != "lvm2" || g.Name == "" {
		return nil
	}
	isNamesake := func(other wire.Group) bool { return other.Kind == g.Kind && other.Name == g.Name && other.ID != g.ID }
	for _, other := range m.Inventory.Disks {
		if slices.ContainsFunc(other.Groups, isNamesake) {
			return orEmptyFirst(found("installer_stops_at_namesakes", "name", g.Name, "disk", disk, "other", other.ID().String()), m, other)
		}
	}
	return nil
}

var groupWords = map[string]string{"lvm2": "volume group", "zfs": "ZFS pool"}

// hasStorage reports whether the disk or one of its partitions has a signature.
func hasStorage(d wire.Disk, kind string) bool {
	isOfKind := func(p wire.Partition) bool { return p.Filesystem == kind }
	return slices.Contains(d.Contents.Signatures, kind) || slices.ContainsFunc(d.Contents.Partitions, isOfKind)
}

// groupsOn returns the disk's groups. An inventory that an earlier release or an install has left does not list
// them, so they are unknown.
func groupsOn(d wire.Disk) (groups []wire.Group) {
	if len(d.Groups) > 0 {
		return d.Groups
	}
	for _, kind := range []string{"lvm2", "zfs"} {
		switch {
		case slices.Contains(d.Contents.Local, kind):
			groups = append(groups, wire.Group{Kind: kind, Volumes: 1})
		case hasStorage(d, kind):
			groups = append(groups, wire.Group{Kind: kind})
		}
	}
	return groups
}

// volumeGroupsOver returns the LVM groups that have data on the disk. For one in a striped array, only the first
// member has the label.
func volumeGroupsOver(d wire.Disk, all []wire.Disk) (groups []wire.Group) {
	arrays := arraysOn(d, "md")
	for _, holder := range all {
		for _, g := range groupsOn(holder) {
			isInArray := g.Array != "" && slices.Contains(arrays, g.Array)
			if g.Kind == "lvm2" && (holder.ID() == d.ID() || isInArray) {
				groups = append(groups, g)
			}
		}
	}
	return groups
}

// mayShareGroup reports whether two disks may be in one volume group. A group that cannot be identified may be any
// that has more than one physical volume.
func mayShareGroup(a, b wire.Disk, all []wire.Disk) bool {
	others := volumeGroupsOver(b, all)
	return slices.ContainsFunc(volumeGroupsOver(a, all), func(g wire.Group) bool {
		return slices.ContainsFunc(others, func(other wire.Group) bool {
			if g.ID != "" && other.ID != "" {
				return g.ID == other.ID
			}
			return g.Volumes != 1 && other.Volumes != 1
		})
	})
}

// hasWideGroup reports whether a volume group on the disk, or on one of its arrays, may have a physical volume
// somewhere else.
func hasWideGroup(d wire.Disk, all []wire.Disk) bool {
	return slices.ContainsFunc(volumeGroupsOver(d, all), func(g wire.Group) bool {
		isWhole := func(holder wire.Disk) bool {
			together := slices.DeleteFunc(slices.Clone(groupsOn(holder)), func(other wire.Group) bool { return other != g })
			return len(together) > 0 && len(together) == g.Volumes
		}
		return !slices.ContainsFunc(all, isWhole)
	})
}

// mayShareRAID reports whether two disks may be members of one array that mdadm assembles. That is assumed if the
// agent could not identify the arrays on one of them.
func mayShareRAID(a, b wire.Disk) bool {
	for _, kind := range planning.SpanningKinds(a) {
		isRAID := kind == "md" || strings.HasSuffix(kind, "-raid")
		if !isRAID || !slices.Contains(planning.SpanningKinds(b), kind) {
			continue
		}
		arraysOfA, arraysOfB := arraysOn(a, kind), arraysOn(b, kind)
		if slices.Contains(arraysOfA, "") || slices.Contains(arraysOfB, "") {
			return true
		}
	}
	// An array that is whole on one disk can still have a spare on the other.
	return slices.ContainsFunc(arraysOn(a, "md"), func(array string) bool {
		return array != "" && slices.Contains(arraysOn(b, "md"), array)
	})
}

// arraysOn returns the IDs of the disk's arrays of a kind that it is known to have. An unknown ID is "".
func arraysOn(d wire.Disk, kind string) (ids []string) {
	for _, part := range d.Arrays {
		if part.Kind == kind {
			ids = append(ids, part.Array)
		}
	}
	if len(ids) == 0 {
		return []string{""}
	}
	return ids
}
