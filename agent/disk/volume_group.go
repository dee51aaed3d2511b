package disk

import (
	"io"
	"strconv"
	"strings"
)

// Group is an LVM volume group or a ZFS pool. It is empty if the metadata cannot be read.
type Group struct {
	ID, Name string
	Volumes  int // of an LVM group
}

// Group returns the group of a kind ("lvm2" or "zfs") that the volume belongs to.
func (v *Volume) Group(kind string) Group {
	if kind == "zfs" {
		return v.zfsPool()
	}
	id, texts, inUse := v.lvm()
	switch {
	case len(texts) == 0:
		return Group{}
	case texts[0] == "" && !inUse: // no group has taken it yet
		return Group{ID: Clean(id), Volumes: 1}
	}
	var g Group
	for setting := range lvmSettings(texts[0]) {
		switch {
		case setting.key == "id" && len(setting.sections) == 1:
			g.ID = Clean(strings.ReplaceAll(setting.value, "-", ""))
			g.Name = Clean(setting.sections[0])
		case setting.isVolumeID():
			g.Volumes++
		}
	}
	return g
}

func (v *Volume) zfsPool() Group {
	label, ok := v.zfsLabel()
	if !ok {
		return Group{}
	}
	// The label of a spare or a cache device names no pool, so its own GUID stands in.
	id := label.numbers["pool_guid"]
	if id == 0 {
		id = label.numbers["guid"]
	}
	return Group{ID: strconv.FormatUint(id, 16), Name: Clean(label.texts["name"])}
}

// InArray is for a member of a Linux RAID. It returns the array's contents, which begin here if the member is a half
// of a mirror. Of a striped array, only the first member has that beginning, and only for one chunk.
func (v *Volume) InArray() *io.SectionReader {
	start, end := v.mdData()
	return io.NewSectionReader(v.r, v.base+start, max(end-start, 0))
}
