package raid

import (
	"cmp"
	"errors"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
	"github.com/lpmos/lpmos/ui/checkup"
)

// describeMembers says what the agent knows about the drives of a change, and which of its disks they are. A drive
// counts as blank only for a new volume, and only if the agent that is running now has seen it so.
func describeMembers(m *fleet.Machine, s hwraid.Storage, change hwraid.Change) (drives []wire.PlanDisk, replaced []wire.DiskID) {
	for i, name := range change.DriveNames() {
		drive := change.Drives[i]
		d := wire.PlanDisk{DiskID: wire.DiskID{Serial: name, SizeBytes: drive.SizeBytes}, Name: cmp.Or(drive.Bay, drive.ID),
			Model: drive.Model, Transport: drive.Protocol, Emptied: true, Contents: wire.Contents{Unreadable: hwraid.MayHoldData}}
		if disk := diskOf(m, s, change, drive); disk != nil {
			isSeenBlank := change.Action == hwraid.Create && m.RunsAgent() && m.Sampled && disk.Residue == ""
			if isSeenBlank || !disk.Contents.Blank() {
				d.Contents = disk.Contents
			}
			replaced = append(replaced, disk.ID())
		}
		drives = append(drives, d)
	}
	return drives, slices.Compact(replaced)
}

// diskOf returns the disk through which the agent has read a drive, or nil.
func diskOf(m *fleet.Machine, s hwraid.Storage, change hwraid.Change, drive hwraid.Drive) *wire.Disk {
	if m.Inventory == nil {
		return nil
	}
	if change.Action == hwraid.Delete {
		return checkup.VolumeDisk(deletedVolume(s, change), s.AllVolumes(), m.Inventory.Disks)
	}
	for i, disk := range m.Inventory.Disks {
		if disk.Serial == drive.Serial {
			return &m.Inventory.Disks[i]
		}
	}
	return nil
}

func deletedVolume(s hwraid.Storage, change hwraid.Change) hwraid.Volume {
	return s.ControllerByID(change.Controller).VolumeByID(change.Volume)
}

// candidatesOf returns the disks that the volume of a deletion may be, if none certainly is.
func candidatesOf(m *fleet.Machine, s hwraid.Storage, change hwraid.Change) (ids []wire.DiskID) {
	if m.Inventory == nil || change.Action != hwraid.Delete || diskOf(m, s, change, hwraid.Drive{}) != nil {
		return nil
	}
	for _, d := range checkup.PossibleDisks(deletedVolume(s, change), s.AllVolumes(), m.Inventory.Disks) {
		ids = append(ids, d.ID())
	}
	return ids
}

// HasDrives reports whether the bays of a change still hold its drives. Unlike Verify, it ignores their use, which a
// controller may already show as changed while its job is staged.
func HasDrives(s hwraid.Storage, change hwraid.Change) bool {
	c := controllerOf(s, change)
	if c == nil {
		return false
	}
	present := filter(c.Drives, func(d hwraid.Drive) bool { return inBay(change.Drives, d.ID) != nil })
	return compareDrives(change.Drives, present) == nil
}

// VerifyJob checks a job against a fresh reading, and against the inventory of the agent that is running now.
func VerifyJob(m *fleet.Machine, s hwraid.Storage, job *fleet.RAIDJob) error {
	if err := Verify(s, job.Change); err != nil {
		return err
	}
	drives, _ := describeMembers(m, s, job.Change)
	holdsData := slices.ContainsFunc(drives, func(d wire.PlanDisk) bool { return !d.Contents.Blank() })
	if holdsData && !job.HasData {
		return errors.New("the drives were approved as blank, but the agent no longer sees them so; review the change again")
	}
	return nil
}
