package disk

import (
	"errors"
	"slices"
)

// TypeHeaderPlaceholder is the type of the partition that keeps the place of a LUKS2 header in an image.
var TypeHeaderPlaceholder = typeLinuxReserved

// SeedVolumeUUID is the UUID of the LUKS2 volume with the first-boot data. firstVolume is that of the encrypted volume
// that lies first on the disk.
func SeedVolumeUUID(firstVolume GUID) GUID {
	return MakeGUID("first-boot data beside " + firstVolume.String())
}

// JoinHeader removes the partition that lies right before another, and extends the other over its place. It returns
// the one that it has removed. parts are the partitions of the fitted table.
func (f *Fitted) JoinHeader(parts []Partition, p Partition) (Partition, error) {
	at := slices.IndexFunc(parts, func(header Partition) bool { return header.End() == p.Start })
	if f.gpt == nil || at < 0 {
		return Partition{}, errors.New("there is no room for an encryption header before the partition")
	}
	header := parts[at]
	entry, _ := f.gpt.entry(p.Number - 1)
	entry.first = uint64(header.Start) / uint64(f.gpt.sector)
	f.gpt.setEntry(p.Number-1, entry)
	f.gpt.setEntry(header.Number-1, gptEntry{})
	f.put()
	return header, nil
}
