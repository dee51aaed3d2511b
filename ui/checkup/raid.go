package checkup

import (
	"cmp"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// raidText words the fault of a drive, volume or controller. m is nil for faults of the past.
func raidText(f fleet.Fault, m *fleet.Machine) string {
	var reading fleet.RAIDReading
	if m != nil && m.RAID != nil {
		reading = *m.RAID
	}
	c := reading.ControllerByID(f.RAID.Controller)
	where := " on " + cmp.Or(c.Title(), "controller "+f.RAID.Controller)
	state := " has failed"
	switch hwraid.Health(f.Reason) {
	case hwraid.Failing:
		state = " predicts its failure"
	case hwraid.Degraded:
		state = " is degraded"
	}
	if f.Reason == fleet.ControllerMissing {
		state = " is missing, and so are its volumes"
	}
	if f.Kind == fleet.FaultRAIDController {
		return "RAID controller " + cmp.Or(c.Title(), f.RAID.Controller) + state
	}
	if f.Kind == fleet.FaultRAIDDrive {
		return driveName(f.RAID.ID, f.RAID.Bay, f.RAID.Serial) + where + state
	}
	text := "RAID volume " + f.RAID.ID + where + state
	for _, lost := range reading.Lost {
		if lost.Controller == c.ID && lost.Volume == f.RAID.ID && c.DriveByID(lost.ID).ID == "" {
			text += ", and " + driveName(lost.ID, lost.Bay, lost.Serial) + " is missing"
		}
	}
	return text
}

func driveName(id, bay, serial string) string {
	name := "drive " + id
	if bay != "" {
		name = "the drive in " + bay
	}
	return name + " (serial " + cmp.Or(serial, "unknown") + ")"
}

// VolumeDisk returns the disk that a RAID volume certainly is, or nil. The WWN decides. A volume without a WWN is
// the only disk of its size behind a RAID controller, unless another of the volumes could be that disk.
//
// volumes includes v. After creating a volume, pass only the new volumes and the new disks.
func VolumeDisk(v hwraid.Volume, volumes []hwraid.Volume, disks []wire.Disk) *wire.Disk {
	matches := PossibleDisks(v, volumes, disks)
	if len(matches) != 1 || len(possibleVolumes(matches[0], volumes)) > 1 {
		return nil
	}
	return matches[0]
}

// PossibleDisks returns the disks that a volume may be. volumes includes v.
func PossibleDisks(v hwraid.Volume, volumes []hwraid.Volume, disks []wire.Disk) (matches []*wire.Disk) {
	for i := range disks {
		if couldBe(v, &disks[i], volumes) {
			matches = append(matches, &disks[i])
		}
	}
	return matches
}

func possibleVolumes(d *wire.Disk, volumes []hwraid.Volume) []hwraid.Volume {
	return slices.DeleteFunc(slices.Clone(volumes), func(v hwraid.Volume) bool { return !couldBe(v, d, volumes) })
}

func couldBe(v hwraid.Volume, d *wire.Disk, volumes []hwraid.Volume) bool {
	if v.WWN != "" {
		return v.WWN == hwraid.BareWWN(d.WWN)
	}
	isClaimed := slices.ContainsFunc(volumes, func(o hwraid.Volume) bool { return o.WWN != "" && o.WWN == hwraid.BareWWN(d.WWN) })
	isVolume := d.Erasing != nil && d.Erasing.RAID != ""
	return isVolume && !isClaimed && v.SizeBytes == d.SizeBytes
}

// RAIDLevel returns the level of the volume that a disk of the machine is. It is "" if the disk is not known to be a
// volume, or could be one of several levels.
func RAIDLevel(m *fleet.Machine, id wire.DiskID) string {
	if m == nil || m.RAID == nil || m.Inventory == nil {
		return ""
	}
	at := slices.IndexFunc(m.Inventory.Disks, func(d wire.Disk) bool { return d.ID() == id })
	if at < 0 {
		return ""
	}
	volumes := possibleVolumes(&m.Inventory.Disks[at], m.RAID.AllVolumes())
	if len(volumes) == 0 || slices.ContainsFunc(volumes, func(v hwraid.Volume) bool { return v.Level != volumes[0].Level }) {
		return ""
	}
	return volumes[0].Level
}
