package api

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// StorageLayout is a machine's disks, the arrays on them and where those are mounted, ready to be drawn.
type StorageLayout struct {
	Groups []DiskGroup `json:"groups" doc:"The system comes first"`
}

// DiskGroup is disks that are used together.
type DiskGroup struct {
	Role       string         `json:"role" enum:"system,data,added" doc:"added: an array that LPMOS has not made"`
	Kept       bool           `json:"kept,omitempty" doc:"In a plan: an earlier install made it, and it is only mounted"`
	Purpose    string         `json:"purpose" doc:"What each of its disks is, such as: part of RAID 1 for /srv"`
	Redundancy string         `json:"redundancy" doc:"How many of its disks may fail while it is whole, in words"`
	Disks      []LayoutDisk   `json:"disks"`
	Devices    []LayoutDevice `json:"devices"`
}

// LayoutDisk is a disk of a group.
type LayoutDisk struct {
	ID        string `json:"id,omitempty" doc:"Serial, or else WWN or path; absent if it is not known, or if several machines share the layout"`
	WWN       string `json:"wwn,omitempty"`
	Model     string `json:"model,omitempty"`
	SizeBytes uint64 `json:"size_bytes"`
	State     string `json:"state,omitempty" enum:"in_sync,spare,rebuilding,lost" doc:"Its worst in any array; absent until the system has reported"`
}

// LayoutDevice is an array, or else the disks as they are.
type LayoutDevice struct {
	Name      string        `json:"name,omitempty" doc:"Of the array or the volume group"`
	Kind      string        `json:"kind,omitempty" doc:"Such as RAID 1, LVM, or LVM on RAID 6; absent for a plain disk"`
	SizeBytes uint64        `json:"size_bytes,omitempty"`
	State     string        `json:"state,omitempty" enum:"whole,rebuilding,degraded,stopped" doc:"Of an array, once the system has reported"`
	Mounts    []LayoutMount `json:"mounts,omitempty"`
}

// LayoutMount is a file system.
type LayoutMount struct {
	Path       string `json:"path"`
	Filesystem string `json:"filesystem,omitempty"`
	SizeBytes  uint64 `json:"size_bytes,omitempty" doc:"Of a logical volume"`
}

// LayoutOfPlan returns nil for no plan, or for one with neither a mirror nor data disks.
func LayoutOfPlan(p *wire.Plan) *StorageLayout {
	if p == nil || p.Storage == nil {
		return nil
	}
	layout := plannedLayout(p.Erase.DiskID, *p.Storage)
	for _, d := range slices.Concat(p.Disks(), p.Untouched) {
		layout.setModel(d.DiskID, d.Model)
	}
	return layout
}

// layoutOfMachine is the layout of the installed system as it has last reported, or nil.
func layoutOfMachine(m *fleet.Machine) *StorageLayout {
	if m.Storage() == nil {
		return nil
	}
	layout := plannedLayout(m.Installed.Disk, m.Storage().Planned)
	layout.follow(m.Storage().Arrays)
	if m.Inventory != nil {
		for _, d := range m.Inventory.Disks {
			layout.setModel(d.ID(), d.Model)
		}
	}
	return layout
}

func plannedLayout(system wire.DiskID, storage wire.Storage) *StorageLayout {
	layout := &StorageLayout{Groups: []DiskGroup{systemGroup(system, storage.Mirror)}}
	for _, set := range storage.Data {
		layout.Groups = append(layout.Groups, dataGroup(set))
	}
	return layout
}

func systemGroup(first wire.DiskID, mirror *wire.Mirror) DiskGroup {
	if mirror == nil {
		return DiskGroup{Role: "system", Purpose: "the system disk", Redundancy: redundancy("", 1),
			Disks: []LayoutDisk{layoutDisk(first)}, Devices: []LayoutDevice{{Mounts: []LayoutMount{{Path: "/"}}}}}
	}
	g := DiskGroup{Role: "system", Purpose: "half of the system's mirror", Redundancy: redundancy(wire.RAID1, 2),
		Disks: []LayoutDisk{layoutDisk(first), layoutDisk(mirror.Second)}, Devices: []LayoutDevice{}}
	byMount := func(a, b wire.SystemArray) int { return cmp.Compare(a.Mount, b.Mount) }
	for _, a := range slices.SortedStableFunc(slices.Values(mirror.Arrays), byMount) {
		device := LayoutDevice{Name: a.Name, Kind: raidText(wire.RAID1), SizeBytes: a.SizeBytes}
		if a.Mount != "" {
			device.Mounts = []LayoutMount{{Path: a.Mount}}
		}
		g.Devices = append(g.Devices, device)
	}
	return g
}

func dataGroup(set wire.DataSet) DiskGroup {
	device := LayoutDevice{Name: set.Name, Kind: raidText(set.RAID), SizeBytes: set.SizeBytes}
	rest := set.SizeBytes
	for _, v := range set.Volumes {
		rest -= min(rest, v.SizeBytes)
	}
	var paths []string
	for _, v := range set.Volumes {
		mount := LayoutMount{Path: v.Mount, Filesystem: v.Filesystem}
		if set.UsesLVM() {
			mount.SizeBytes = cmp.Or(v.SizeBytes, rest)
		}
		device.Mounts, paths = append(device.Mounts, mount), append(paths, v.Mount)
	}
	if set.UsesLVM() {
		device.Kind = strings.TrimSuffix("LVM on "+device.Kind, " on ")
	}
	g := DiskGroup{Role: "data", Kept: set.Kept, Purpose: "the disk for " + wordList(paths), Redundancy: redundancy(set.RAID, len(set.Parts)),
		Devices: []LayoutDevice{device}}
	if len(set.Parts) > 1 {
		g.Purpose = "part of " + device.Kind + " for " + wordList(paths)
	}
	for _, part := range set.Parts {
		g.Disks = append(g.Disks, layoutDisk(part.Disk))
	}
	return g
}

func layoutDisk(id wire.DiskID) LayoutDisk {
	return LayoutDisk{ID: id.String(), WWN: id.WWN, SizeBytes: id.SizeBytes}
}

func (d LayoutDisk) is(id wire.DiskID) bool {
	return id.Known() && d.ID == id.String() && d.WWN == id.WWN && d.SizeBytes == id.SizeBytes
}

func raidText(level wire.RAIDLevel) string { return strings.Replace(string(level), "raid", "RAID ", 1) }

// redundancy counts only the losses that are survived whichever disks they hit.
func redundancy(level wire.RAIDLevel, disks int) string {
	switch {
	case level == wire.RAID1 && disks == 2:
		return "either disk may fail"
	case level == wire.RAID1 && disks > 2:
		return "all disks but one may fail"
	case level == wire.RAID5 || level == wire.RAID10:
		return "any one disk may fail"
	case level == wire.RAID6:
		return "any two disks may fail"
	}
	return "no redundancy"
}

func (l *StorageLayout) setModel(id wire.DiskID, model string) {
	for _, g := range l.Groups {
		for i, d := range g.Disks {
			if d.is(id) {
				g.Disks[i].Model = model
			}
		}
	}
}

// Purpose says what a disk is in the layout, or "" if it is not in it. The layout may be nil.
func (l *StorageLayout) Purpose(id wire.DiskID) string {
	if l == nil {
		return ""
	}
	for _, g := range l.Groups {
		if slices.ContainsFunc(g.Disks, func(d LayoutDisk) bool { return d.is(id) }) {
			return g.Purpose
		}
	}
	return ""
}

// follow replaces the planned disks with those that the arrays have now, and adds the arrays that are not planned.
func (l *StorageLayout) follow(arrays []fleet.Array) {
	members := map[int][]fleet.Array{}
	for _, a := range arrays {
		group, device := l.findArray(a.Name)
		if group < 0 {
			group, device = len(l.Groups), 0
			l.Groups = append(l.Groups, DiskGroup{Role: "added", Purpose: "part of array " + a.Name, Redundancy: redundancy(a.Level, len(a.Members)),
				Devices: []LayoutDevice{{Name: a.Name, Kind: cmp.Or(raidText(a.Level), "RAID")}}})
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

func (l *StorageLayout) findArray(name string) (group, device int) {
	for group, g := range l.Groups {
		device := slices.IndexFunc(g.Devices, func(d LayoutDevice) bool { return d.Name == name && strings.Contains(d.Kind, "RAID") })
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
func memberDisks(arrays []fleet.Array) []LayoutDisk {
	disks := []LayoutDisk{}
	for _, a := range arrays {
		for _, m := range a.Members {
			i := slices.IndexFunc(disks, func(d LayoutDisk) bool { return d.is(m.Disk) })
			if i < 0 {
				i, disks = len(disks), append(disks, layoutDisk(m.Disk))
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

// SharedLayout is a layout of a review, with the machines that get it.
type SharedLayout struct {
	MachineIDs []string `json:"machine_ids"`
	StorageLayout
}

// sharedLayouts lists once the layouts that differ only in the serials of their disks.
func sharedLayouts(rows []ReviewRow) (shared []SharedLayout) {
	var shapes []StorageLayout
	for _, row := range rows {
		if row.layout == nil {
			continue
		}
		shape := row.layout.withoutIDs()
		i := slices.IndexFunc(shapes, func(other StorageLayout) bool { return reflect.DeepEqual(other, shape) })
		if i < 0 {
			shapes, shared = append(shapes, shape), append(shared, SharedLayout{[]string{row.MachineID}, *row.layout})
			continue
		}
		shared[i] = SharedLayout{append(shared[i].MachineIDs, row.MachineID), shape}
	}
	return shared
}

func (l *StorageLayout) withoutIDs() StorageLayout {
	groups := slices.Clone(l.Groups)
	for i := range groups {
		groups[i].Disks = slices.Clone(groups[i].Disks)
		for j := range groups[i].Disks {
			groups[i].Disks[j].ID, groups[i].Disks[j].WWN = "", ""
		}
	}
	return StorageLayout{groups}
}
