package fleet

import (
	"cmp"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// Any reading raises the faults that it shows. Only evidence in a complete one ends a fault: a part that is no longer
// listed may have failed for good.

const (
	// ControllerMissing is the Reason of a FaultRAIDController that had volumes, and is no longer listed with any part.
	ControllerMissing = "missing"
	// bmcStartTime is how long a BMC that has restarted may list no controller, or one without drives.
	bmcStartTime = 10 * time.Minute
)

// RAIDAfter returns the machine's reading after a note, at LevelEvidence. It is nil if there is nothing to store.
func (m *Machine) RAIDAfter(b NoteRAID, at time.Time) *RAIDReading {
	if m.RAID == nil && len(b.Storage.Controllers) == 0 {
		return nil
	}
	old := cmp.Or(m.RAID, &RAIDReading{Incomplete: true})
	next := *old
	next.Identity = m.bmcKey()
	next.EmptySince = time.Time{}
	isComplete := !b.Incomplete
	if isComplete && looksRestarted(old.Storage, b.Storage) {
		next.EmptySince = cmp.Or(old.EmptySince, at)
		isComplete = at.Sub(next.EmptySince) >= bmcStartTime
	}
	if isComplete {
		next.UnreadSince, next.EmptySince = time.Time{}, time.Time{}
	} else {
		next.UnreadSince = cmp.Or(old.UnreadSince, at)
	}
	if isComplete || (old.Incomplete && len(b.Storage.Controllers) > 0) {
		next.Storage, next.Lost, next.Incomplete = b.Storage, b.Lost, !isComplete
	}

	next.Open = faultsIn(b, old.Faults())
	if isComplete {
		next.Open = append(next.Open, missingControllers(old.Storage, b.Storage)...)
	}
	for _, f := range old.Faults() {
		isOver := isComplete && (m.showsOver(f, b.Storage) || slices.ContainsFunc(m.AcceptedFaults(), f.equal))
		if !isOver && !slices.ContainsFunc(next.Open, f.samePart) {
			next.Open = append(next.Open, f)
		}
	}
	next.FaultAt = next.newFaultAt(old, at)
	if plain.JSON(next.Storage) != plain.JSON(old.Storage) || !slices.EqualFunc(next.Open, old.Faults(), Fault.equal) {
		next.ChangedAt = at
	}
	return &next
}

// looksRestarted reports whether a reading has lost all controllers, or all parts of one that has not failed.
func looksRestarted(was, now hwraid.Storage) bool {
	return slices.ContainsFunc(was.Controllers, func(before hwraid.Controller) bool {
		c := now.ControllerByID(before.ID)
		isEmptied := c.ID != "" && c.IsEmpty() && c.Health != hwraid.Failed
		return !before.IsEmpty() && (isEmptied || len(now.Controllers) == 0)
	})
}

// faultsIn returns the faults that a reading shows. A dead drive that no longer says what it is keeps its known name.
func faultsIn(b NoteRAID, known []Fault) []Fault {
	faults := (&RAIDReading{Storage: b.Storage, Lost: b.Lost}).shownFaults()
	for i, f := range faults {
		if at := slices.IndexFunc(known, f.samePart); at >= 0 && f.RAID.Serial == "" {
			faults[i].RAID = known[at].RAID
		}
	}
	for _, c := range b.Storage.Controllers {
		if c.Health == hwraid.Failed {
			faults = append(faults, Fault{Kind: FaultRAIDController, RAID: RAIDPart{Controller: c.ID}, Reason: string(c.Health)})
		}
	}
	return faults
}

// missingControllers leaves out one whose drives are now listed under another ID, as after an update of the BMC.
func missingControllers(was, now hwraid.Storage) (faults []Fault) {
	isListed := func(before hwraid.Drive) bool {
		return anyDrive(now, func(_ string, d hwraid.Drive) bool { return d.Serial != "" && d.Serial == before.Serial })
	}
	for _, before := range was.Controllers {
		c := now.ControllerByID(before.ID)
		isGone := c.IsEmpty() && c.Health != hwraid.Failed
		if isGone && len(before.Volumes) > 0 && !slices.ContainsFunc(before.Drives, isListed) {
			faults = append(faults, Fault{Kind: FaultRAIDController, RAID: RAIDPart{Controller: before.ID}, Reason: ControllerMissing})
		}
	}
	return faults
}

func anyDrive(s hwraid.Storage, matches func(controller string, d hwraid.Drive) bool) bool {
	return slices.ContainsFunc(s.Controllers, func(c hwraid.Controller) bool {
		return slices.ContainsFunc(c.Drives, func(d hwraid.Drive) bool { return matches(c.ID, d) })
	})
}

func isSound(h hwraid.Health) bool { return h != "" && !h.IsFault() }

// showsOver reports whether a complete reading has evidence that a fault of the stored reading has ended.
func (m *Machine) showsOver(f Fault, now hwraid.Storage) bool {
	part := f.RAID
	c := now.ControllerByID(part.Controller)
	switch {
	case f.Kind == FaultRAIDController && f.Reason == ControllerMissing:
		return !c.IsEmpty()
	case f.Kind == FaultRAIDController:
		return isSound(c.Health)
	case f.Kind == FaultRAIDVolume:
		return isSound(c.VolumeByID(part.ID).Health) || m.showsDeleted(c, part.ID)
	}
	isRepaired := anyDrive(now, func(controller string, d hwraid.Drive) bool {
		isSameBay := controller == part.Controller && (d.ID == part.ID || (d.Bay != "" && d.Bay == part.Bay))
		isSameDrive := d.Serial != "" && d.Serial == part.Serial
		isReplaced := isSameBay && differ(d.Serial, part.Serial) && !d.Health.IsFault()
		return isReplaced || ((isSameBay || isSameDrive) && isSound(d.Health))
	})
	// A dead drive may vanish with its volume.
	return isRepaired || (c.DriveByID(part.ID).ID == "" && m.showsDeleted(c, m.RAID.volumeOf(part)))
}

// volumeOf returns the ID of the volume that a drive is or was a member of, or "".
func (r *RAIDReading) volumeOf(drive RAIDPart) string {
	for _, lost := range r.Lost {
		if lost.Controller == drive.Controller && lost.ID == drive.ID && lost.Volume != "" {
			return lost.Volume
		}
	}
	return r.ControllerByID(drive.Controller).VolumeOf(drive.ID).ID
}

// showsDeleted tells a volume of the stored reading that was deleted from one that has vanished with its last drive.
func (m *Machine) showsDeleted(c hwraid.Controller, volume string) bool {
	was := m.RAID.ControllerByID(c.ID).VolumeByID(volume)
	if was.ID == "" || c.VolumeByID(volume).ID != "" || c.Health == hwraid.Failed {
		return false
	}
	if j := m.BMCJob; j.HoldsMachine() && j.wasSent() && j.RAID.Change.Controller == c.ID && j.RAID.Change.Volume == volume {
		return true
	}
	// The survivors of a lost volume stay members, or turn foreign.
	isReleased := func(id string) bool {
		d := c.DriveByID(id)
		return isSound(d.Health) && (d.Use == hwraid.Unused || d.Use == hwraid.NonRAID || c.VolumeOf(id).ID != "")
	}
	return slices.ContainsFunc(was.Drives, isReleased)
}
