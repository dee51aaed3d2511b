package disk

import (
	"encoding/binary"
	"hash/crc32"
	"iter"
	"slices"
	"strings"
)

// Alone reports whether a disk's volumes of one kind ("lvm2", "md" or "zfs") depend on no other
// disk, so that erasing it harms no other. If in doubt, it returns false.
func Alone(kind string, volumes []*Volume) bool {
	switch kind {
	case "lvm2":
		return lvmAlone(volumes)
	case "md":
		return mdAlone(volumes)
	case "zfs":
		return len(volumes) > 0 && !slices.ContainsFunc(volumes, func(v *Volume) bool { return !v.zfsAlone() })
	}
	return false
}

// lvmAlone: all physical volumes that the volume groups have are here.
func lvmAlone(volumes []*Volume) bool {
	var here, needed []string
	for _, v := range volumes {
		id, texts, inUse := v.lvm()
		var group []string
		for _, text := range texts {
			group = append(group, physicalVolumes(text)...)
		}
		// A group's metadata may be only on its other volumes.
		if len(texts) == 0 || (len(group) == 0 && inUse) {
			return false
		}
		here, needed = append(here, id), append(needed, group...)
	}
	return len(here) > 0 && !slices.ContainsFunc(needed, func(id string) bool { return !slices.Contains(here, id) })
}

// LVMGroup returns the id of a physical volume and the description of its group; empty if there is none.
func (v *Volume) LVMGroup() (id, text string) {
	id, texts, _ := v.lvm()
	if len(texts) == 0 {
		return "", ""
	}
	return id, texts[0]
}

// lvm reads the label of a physical volume and the text about its group (LVM2's
// lib/format_text/layout.h). It returns the volume's id and each copy of the text, or none if any is damaged.
func (v *Volume) lvm() (id string, texts []string, inUse bool) {
	le := binary.LittleEndian
	for sector := int64(0); sector < 4; sector++ {
		label := v.at(sector*512, 512)
		if label == nil || string(label[:8]) != "LABELONE" || string(label[24:32]) != "LVM2 001" {
			continue
		}
		at := int(le.Uint32(label[20:]))
		if at < 32 || at+40 > 512 {
			return "", nil, false
		}
		id = string(label[at : at+32])
		// Two lists of places follow, each ended by an empty one: data, then metadata.
		list := label[at+40:]
		for lists := 0; lists < 2; list = list[16:] {
			if len(list) < 16 {
				return "", nil, false
			}
			off, size := le.Uint64(list), le.Uint64(list[8:])
			switch {
			case off == 0 && size == 0:
				lists++
			case lists == 1:
				text, ok := v.lvmText(off)
				if !ok {
					return "", nil, false
				}
				texts = append(texts, text)
			}
		}
		// What follows the lists says whether the volume is in use (version, flags).
		inUse = len(list) < 8 || le.Uint32(list) < 2 || le.Uint32(list[4:])&1 != 0
		return id, texts, inUse
	}
	return "", nil, false
}

// maxText bounds the description of a group.
const maxText = 1 << 20

// lvmText returns the text of a metadata area, which may wrap around to just after the header.
func (v *Volume) lvmText(off uint64) (string, bool) {
	le := binary.LittleEndian
	h := v.at(int64(min(off, maxBytes)), 512)
	if h == nil || string(h[4:20]) != " LVM2 x[5A%r0N*>" || lvmSum(h[4:]) != le.Uint32(h) {
		return "", false
	}
	area, at, size := le.Uint64(h[32:]), le.Uint64(h[40:]), le.Uint64(h[48:])
	if at == 0 && size == 0 {
		return "", true // in no group
	}
	if ignored := le.Uint32(h[60:])&1 != 0; ignored || size > maxText || area < 1024 || area > maxBytes || at < 512 || at >= area || size > area-512 {
		return "", false
	}
	first := min(size, area-at)
	text := slices.Clone(v.at(int64(off+at), int(first)))
	text = append(text, v.at(int64(off+512), int(size-first))...)
	return string(text), uint64(len(text)) == size && lvmSum(text) == le.Uint32(h[56:])
}

// lvmSum is a CRC-32 with LVM's initial value and no final inversion.
func lvmSum(b []byte) uint32 { return ^crc32.Update(^uint32(0xf597a6cf), crc32.IEEETable, b) }

// physicalVolumes returns the ids in a group's text, as labels have them. For a group shared with
// other machines it includes an id that matches no volume.
func physicalVolumes(text string) (ids []string) {
	for setting := range lvmSettings(text) {
		switch {
		case setting.isVolumeID():
			ids = append(ids, strings.ReplaceAll(setting.value, "-", ""))
		case sharedGroup(setting.key, setting.value):
			ids = append(ids, "shared")
		}
	}
	return ids
}

// lvmSetting is a quoted value in a group's text. The outermost section has the name of the group.
type lvmSetting struct {
	sections   []string
	key, value string
}

func (s lvmSetting) isVolumeID() bool {
	return s.key == "id" && len(s.sections) == 3 && s.sections[1] == "physical_volumes"
}

func lvmSettings(text string) iter.Seq[lvmSetting] {
	return func(yield func(lvmSetting) bool) {
		var sections []string
		var last string // the name before a brace or an equals sign
		for len(text) > 0 {
			switch c := text[0]; {
			case c == '#':
				_, text, _ = strings.Cut(text, "\n")
				continue
			case c == '{':
				sections = append(sections, last)
			case c == '}' && len(sections) > 0:
				sections = sections[:len(sections)-1]
			case c == '"':
				value, rest, _ := strings.Cut(text[1:], `"`)
				text = rest
				if !yield(lvmSetting{sections, last, value}) {
					return
				}
				continue
			case c > ' ' && !strings.ContainsRune("=[],}", rune(c)):
				n := strings.IndexAny(text, " \t\n={}[],\"#")
				if n < 0 {
					return
				}
				last, text = text[:n], text[n:]
				continue
			}
			text = text[1:]
		}
	}
}

// sharedGroup reports whether a setting in a group's text says that more depends on the
// group than this machine: locks (lvmlockd, and clvmd before it), an owner out of a cluster
// that hands the group over, or the tags of Ceph's OSDs and of oVirt's storage domains.
func sharedGroup(key, value string) bool {
	switch key {
	case "lock_type":
		return value != "none"
	case "status":
		return value == "CLUSTERED" || value == "SHARED"
	case "system_id":
		return true
	case "tags":
		return strings.HasPrefix(value, "ceph.") || strings.HasPrefix(value, "RHAT_storage_domain")
	}
	return false
}

// mdAlone: each array has all of its members here. One with a single member does not
// count: it may be what is left of a mirror.
func mdAlone(volumes []*Volume) bool {
	type array struct {
		disks uint32
		roles []uint16
	}
	arrays := map[string]*array{}
	for _, v := range volumes {
		sb, ok := v.mdSuperblock()
		if !ok {
			return false
		}
		le := binary.LittleEndian
		a := arrays[string(sb[16:32])]
		if a == nil {
			a = &array{disks: le.Uint32(sb[92:])}
			arrays[string(sb[16:32])] = a
		}
		number := le.Uint32(sb[160:])
		if a.disks != le.Uint32(sb[92:]) || number >= le.Uint32(sb[220:]) || 256+2*int64(number)+2 > int64(len(sb)) {
			return false
		}
		if role := le.Uint16(sb[256+2*number:]); uint32(role) < a.disks && !slices.Contains(a.roles, role) {
			a.roles = append(a.roles, role)
		}
	}
	for _, a := range arrays {
		if a.disks < 2 || uint32(len(a.roles)) != a.disks {
			return false
		}
	}
	return len(arrays) > 0
}

// mdSuperblock finds a version 1 superblock (linux/raid/md_p.h).
func (v *Volume) mdSuperblock() ([]byte, bool) {
	for _, at := range []int64{md10(v.size), 0, 4096} {
		if sb := v.at(at, 1024); sb != nil && string(sb[:8]) == mdMagic+"\x01\x00\x00\x00" && binary.LittleEndian.Uint64(sb[144:]) == uint64(at/512) {
			return sb, true
		}
	}
	return nil, false
}
