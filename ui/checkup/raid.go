package checkup

import (
	"cmp"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// raidText words the fault of a drive or volume. m is nil for faults of the past.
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
	couldBe := func(v hwraid.Volume, d *wire.Disk) bool {
		if v.WWN != "" {
			return v.WWN == hwraid.BareWWN(d.WWN)
		}
		isClaimed := slices.ContainsFunc(volumes, func(o hwraid.Volume) bool { return o.WWN != "" && o.WWN == hwraid.BareWWN(d.WWN) })
		isVolume := d.Erasing != nil && d.Erasing.RAID != ""
		return isVolume && !isClaimed && v.SizeBytes == d.SizeBytes
	}
	var matches []*wire.Disk
	for i := range disks {
		if couldBe(v, &disks[i]) {
			matches = append(matches, &disks[i])
		}
	}
	if len(matches) != 1 {
		return nil
	}
	rivals := slices.DeleteFunc(slices.Clone(volumes), func(o hwraid.Volume) bool { return !couldBe(o, matches[0]) })
	if len(rivals) > 1 {
		return nil
	}
	return matches[0]
}
