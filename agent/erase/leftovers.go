package erase

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// Marked reports whether the disk begins with this task's marker. If it does, an earlier boot started to erase the disk,
// even if the cluster has no record of that.
func (d Disk) Marked(taskID string) bool {
	block := aligned(blockBytes, blockBytes)
	if _, err := d.Device.ReadAt(block, 0); err != nil {
		return false
	}
	return newMarkers(taskID, d.Plan.DiskID).remains(block, 0)
}

// Damaged reports whether an earlier boot has come so far that the approved contents are gone. If the disk
// shows them all the same, it has been set up again, or is a copy.
func (d Disk) Damaged() bool {
	if d.Before.State == wire.EraseRunning {
		return d.Plan.Command != wire.CommandSignatures // which removes the table last
	}
	return d.Before.State == wire.EraseVerifying || d.Before.State == wire.EraseDone
}

// LeftByErase reports whether an erase that was interrupted can have turned the approved contents into
// those that the disk has now. If not, somebody has made something new on it.
func (d Disk) LeftByErase(taskID string, now wire.Contents) bool {
	was := d.Plan.Contents
	now.Unreadable = "" // as during a sanitize
	if d.Before.State == wire.EraseDone {
		return now.Blank()
	}
	if now.Marker != nil && (was.Marker == nil || *now.Marker != *was.Marker) {
		return false
	}
	for _, kind := range now.Signatures {
		if kind != wire.UnknownData && !slices.Contains(was.Signatures, kind) {
			return false
		}
	}
	// Without a first sector, a table is a copy that nobody has made just now.
	if now.Blank() || now.NoHead || d.Marked(taskID) {
		return true
	}
	if d.Damaged() {
		// An overwrite leaves the marker until the disk is blank. Only a disk's own command may leave noise.
		isNoise := now.Table == "" && now.Marker == nil && slices.Equal(now.Signatures, []string{wire.UnknownData})
		return isNoise && NeedsDrive(d.Plan.Command)
	}
	if now.Table != "" && now.Table != was.Table {
		return false
	}
	for _, p := range now.Partitions {
		if !slices.ContainsFunc(was.Partitions, func(old wire.Partition) bool { return remnantOf(old, p) }) {
			return false
		}
	}
	return true
}

// remnantOf reports whether a partition is the old one, less what was zeroed in it.
func remnantOf(old, now wire.Partition) bool {
	if now.StartBytes != old.StartBytes || now.SizeBytes != old.SizeBytes {
		return false
	}
	same := now.Filesystem == old.Filesystem && now.FSLabel == old.FSLabel
	// A mirror whose superblock at the end is gone shows the file system in it.
	return same || now.Filesystem == "" || old.Filesystem == "md"
}
