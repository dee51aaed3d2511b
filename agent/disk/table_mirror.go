package disk

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// MakeHalf turns the table into that of one disk of a mirror. The partitions with these numbers get the
// type Linux RAID, except an EFI system partition, which firmware would not find any more. The disk and all
// its partitions get identities that are derived from id, so that the two disks share none.
func (f *Fitted) MakeHalf(members []int, id GUID) {
	if f.gpt == nil {
		f.makeHalfOfMBR(members, id)
		return
	}
	copy(f.gpt.header[gptDiskGUID:], id[:])
	for i := range f.gpt.count() {
		e, used := f.gpt.entry(i)
		if !used {
			continue
		}
		unique := MakeGUID(fmt.Sprintf("%s partition %d", id, i+1))
		f.gpt.setUnique(i, unique)
		if f.ESP != nil && int(f.ESP.Number) == i+1 {
			f.ESP.Unique = unique
		}
		if e.kind != TypeESP && slices.Contains(members, i+1) {
			f.gpt.setKind(i, TypeRAID)
		}
	}
	f.put()
}

// makeHalfOfMBR leaves the types of logical partitions, which lie outside the head. Linux does not go by them.
func (f *Fitted) makeHalfOfMBR(members []int, id GUID) {
	signature := binary.LittleEndian.Uint32(id[:])
	binary.LittleEndian.PutUint32(f.Head[mbrDiskID:], signature)
	f.Changed = append(f.Changed, Range{mbrDiskID, 4, "disk signature"})
	if f.ESP != nil {
		binary.LittleEndian.PutUint32(f.ESP.Unique[:], signature)
	}
	for i := range 4 {
		e := mbrPartition(f.Head, i)
		if e.kind != mbrESP && slices.Contains(members, i+1) {
			e.kind = mbrRAID
			setMBRPartition(f.Head, i, e)
		}
	}
}
