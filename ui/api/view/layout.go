package view

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// LayoutOfPlan returns nil for no plan, or for one with neither a mirror nor data disks.
func LayoutOfPlan(p *wire.Plan) *types.StorageLayout {
	if p == nil || p.Storage == nil {
		return nil
	}
	layout := plannedLayout(p.Erase.DiskID, *p.Storage)
	for _, d := range slices.Concat(p.Disks(), p.Untouched) {
		setLayoutModel(layout, d.DiskID, d.Model)
	}
	return layout
}

// layoutOfMachine is the layout of the installed system as it has last reported, or nil.
func layoutOfMachine(m *fleet.Machine) *types.StorageLayout {
	if m.Storage() == nil {
		return nil
	}
	layout := plannedLayout(m.Installed.Disk, m.Storage().Planned)
	followStorage(layout, m.Storage().Arrays)
	if m.Inventory != nil {
		for _, d := range m.Inventory.Disks {
			setLayoutModel(layout, d.ID(), d.Model)
		}
	}
	return layout
}

func plannedLayout(system wire.DiskID, storage wire.Storage) *types.StorageLayout {
	layout := &types.StorageLayout{Groups: []types.DiskGroup{systemGroup(system, storage.Mirror)}}
	for _, set := range storage.Data {
		layout.Groups = append(layout.Groups, dataGroup(set))
	}
	return layout
}

func systemGroup(first wire.DiskID, mirror *wire.Mirror) types.DiskGroup {
	if mirror == nil {
		return types.DiskGroup{Role: "system", Purpose: "the OS disk", Redundancy: redundancy("", 1),
			Disks: []types.LayoutDisk{layoutDiskOf(first)}, Devices: []types.LayoutDevice{{Mounts: []types.LayoutMount{{Path: "/"}}}}}
	}
	g := types.DiskGroup{Role: "system", Purpose: "part of the OS mirror", Redundancy: redundancy(wire.RAID1, 2),
		Disks: []types.LayoutDisk{layoutDiskOf(first), layoutDiskOf(mirror.Second)}, Devices: []types.LayoutDevice{}}
	byMount := func(a, b wire.SystemArray) int { return cmp.Compare(a.Mount, b.Mount) }
	for _, a := range slices.SortedStableFunc(slices.Values(mirror.Arrays), byMount) {
		device := types.LayoutDevice{Name: a.Name, Kind: raidText(wire.RAID1), SizeBytes: a.SizeBytes}
		if a.Mount != "" {
			device.Mounts = []types.LayoutMount{{Path: a.Mount}}
		}
		g.Devices = append(g.Devices, device)
	}
	return g
}

func dataGroup(set wire.DataSet) types.DiskGroup {
	device := types.LayoutDevice{Name: set.Name, Kind: raidText(set.RAID), SizeBytes: set.SizeBytes}
	rest := set.SizeBytes
	for _, v := range set.Volumes {
		rest -= min(rest, v.SizeBytes)
	}
	var paths []string
	for _, v := range set.Volumes {
		mount := types.LayoutMount{Path: v.Mount, Filesystem: v.Filesystem}
		if set.UsesLVM() {
			mount.SizeBytes = cmp.Or(v.SizeBytes, rest)
		}
		device.Mounts, paths = append(device.Mounts, mount), append(paths, v.Mount)
	}
	if set.UsesLVM() {
		device.Kind = strings.TrimSuffix("LVM on "+device.Kind, " on ")
	}
	g := types.DiskGroup{Role: "data", Kept: set.Kept, Purpose: "the disk for " + wordList(paths), Redundancy: redundancy(set.RAID, len(set.Parts)),
		Devices: []types.LayoutDevice{device}}
	if len(set.Parts) > 1 {
		g.Purpose = "part of " + device.Kind + " for " + wordList(paths)
	}
	for _, part := range set.Parts {
		g.Disks = append(g.Disks, layoutDiskOf(part.Disk))
	}
	return g
}

func layoutDiskOf(id wire.DiskID) types.LayoutDisk {
	return types.LayoutDisk{ID: id.String(), WWN: id.WWN, SizeBytes: id.SizeBytes}
}

func raidText(level wire.RAIDLevel) string { return strings.Replace(string(level), "raid", "RAID ", 1) }

// redundancy counts only the losses that are survived whichever disks they hit.
func redundancy(level wire.RAIDLevel, disks int) string {
	switch {
	case level == wire.RAID1 && disks == 2:
		return "tolerates 1 disk failure"
	case level == wire.RAID1 && disks > 2:
		return "tolerates the failure of all but one disk"
	case level == wire.RAID5 || level == wire.RAID10:
		return "tolerates 1 disk failure"
	case level == wire.RAID6:
		return "tolerates 2 disk failures"
	}
	return "no redundancy"
}

func setLayoutModel(l *types.StorageLayout, id wire.DiskID, model string) {
	for _, g := range l.Groups {
		for i, d := range g.Disks {
			if d.Is(id) {
				g.Disks[i].Model = model
			}
		}
	}
}

// followStorage replaces the planned disks with those that the arrays have now, and adds the arrays that are not planned.
func followStorage(l *types.StorageLayout, arrays []fleet.Array) {
	members := map[int][]fleet.Array{}
	for _, a := range arrays {
		group, device := findArray(l, a.Name)
		if group < 0 {
			group, device = len(l.Groups), 0
			l.Groups = append(l.Groups, types.DiskGroup{Role: "added", Purpose: "part of array " + a.Name, Redundancy: redundancy(a.Level, len(a.Members)),
				Devices: []types.LayoutDevice{{Name: a.Name, Kind: cmp.Or(raidText(a.Level), "RAID")}}})
		}
		l.Groups[group].Devices[device].State = arrayState(a)
		members[group] = append(members[group], a)
	}
	for i := range l.Groups {
		l.Groups[i].Kept = false // that is news only in a plan
		if members[i] != nil {
			l.Groups[i].Disks = memberDisks(members[i])
		}
	}
}

func findArray(l *types.StorageLayout, name string) (group, device int) {
	for group, g := range l.Groups {
		device := slices.IndexFunc(g.Devices, func(d types.LayoutDevice) bool { return d.Name == name && strings.Contains(d.Kind, "RAID") })
		if device >= 0 {
			return group, device
		}
	}
	return -1, -1
}

// diskStates are the values of LayoutDisk.State, the worst last.
var diskStates = []string{"", "in_sync", "spare", "rebuilding", "lost"}

func diskState(m fleet.ArrayMember) string {
	if m.Lost() {
		return "lost"
	}
	return string(m.State)
}

// memberDisks lists each disk once. During a replacement, arrays on one pair of disks may name three.
func memberDisks(arrays []fleet.Array) []types.LayoutDisk {
	disks := []types.LayoutDisk{}
	for _, a := range arrays {
		for _, m := range a.Members {
			i := slices.IndexFunc(disks, func(d types.LayoutDisk) bool { return d.Is(m.Disk) })
			if i < 0 {
				i, disks = len(disks), append(disks, layoutDiskOf(m.Disk))
			}
			state := diskState(m)
			if slices.Index(diskStates, state) > slices.Index(diskStates, disks[i].State) {
				disks[i].State = state
			}
		}
	}
	return disks
}

func arrayState(a fleet.Array) string {
	has := func(state string) bool {
		return slices.ContainsFunc(a.Members, func(m fleet.ArrayMember) bool { return diskState(m) == state })
	}
	switch {
	case a.Stopped:
		return "stopped"
	case has("lost"):
		return "degraded"
	case has("rebuilding"):
		return "rebuilding"
	case has("in_sync"):
		return "whole"
	}
	return ""
}

// SharedLayouts lists once the layouts that differ only in the serials of their disks.
func SharedLayouts(rows []types.ReviewRow) (shared []types.SharedLayout) {
	var shapes []types.StorageLayout
	for _, row := range rows {
		if row.DrawnLayout == nil {
			continue
		}
		shape := layoutWithoutIDs(row.DrawnLayout)
		i := slices.IndexFunc(shapes, func(other types.StorageLayout) bool { return reflect.DeepEqual(other, shape) })
		if i < 0 {
			shapes, shared = append(shapes, shape), append(shared, types.SharedLayout{MachineIDs: []string{row.MachineID}, StorageLayout: *row.DrawnLayout})
			continue
		}
		shared[i] = types.SharedLayout{MachineIDs: append(shared[i].MachineIDs, row.MachineID), StorageLayout: shape}
	}
	return shared
}

func layoutWithoutIDs(l *types.StorageLayout) types.StorageLayout {
	groups := slices.Clone(l.Groups)
	for i := range groups {
		groups[i].Disks = slices.Clone(groups[i].Disks)
		for j := range groups[i].Disks {
			groups[i].Disks[j].ID, groups[i].Disks[j].WWN = "", ""
		}
	}
	return types.StorageLayout{Groups: groups}
}
