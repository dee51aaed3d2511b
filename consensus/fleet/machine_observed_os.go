package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// The record of an install can be older than the disks, after a restore or when disks have moved. Views therefore
// follow the last report. Rules and safeguards must not use this file, because anything that boots can send a report.

// observedOS identifies the install on a machine's disks.
type observedOS struct {
	encrypted  bool
	taskID     string
	generation uint64 // 0 if it is not known which run of the task wrote the disk
}

// AppearsEncrypted reports whether the machine's disks hold an OS that LPMOS has encrypted.
func AppearsEncrypted(m *Machine) bool { return observeOS(m).encrypted }

func observeOS(m *Machine) observedOS {
	c := osContents(m)
	switch {
	case c == nil && m.Installed == nil:
		return observedOS{encrypted: IsEncrypted(m)}
	case c == nil:
		return observedOS{encrypted: m.Installed.Encrypted, taskID: m.Installed.TaskID}
	}
	found := observedOS{encrypted: planning.IsEncrypted(*c) || hasEncryptedSeed(c)}
	switch {
	case c.Marker != nil:
		found.taskID = c.Marker.TaskID
		if c.Marker.Issued != 0 { // otherwise, the marker was derived from the task and not read from the disk
			found.generation = c.Marker.Generation
		}
	case m.Installed != nil: // an older agent cannot read the marker in a LUKS header
		found.taskID = m.Installed.TaskID
	}
	return found
}

// hasEncryptedSeed also recognizes an install to whose disk the user has added a LUKS volume.
func hasEncryptedSeed(c *wire.Contents) bool {
	return slices.ContainsFunc(c.Partitions, func(p wire.Partition) bool { return p.Label == seedName && p.Filesystem == "luks" })
}

// osContents returns the contents of the disk that most likely holds the machine's OS, or nil if the disks do not tell.
func osContents(m *Machine) *wire.Contents {
	if m.Inventory == nil {
		return nil
	}
	var best *wire.Contents
	bestRank := rankNoOS
	for i := range m.Inventory.Disks {
		d := &m.Inventory.Disks[i]
		rank := osRank(m, d)
		isNewer := best != nil && rank == bestRank && issuedAt(&d.Contents) > issuedAt(best)
		if rank > bestRank || isNewer {
			best, bestRank = &d.Contents, rank
		}
	}
	if best == nil || (best.Unreadable != "" && best.Marker == nil) {
		return nil
	}
	return best
}

// How likely a disk is to hold the machine's OS, from least to most.
const (
	rankNoOS = iota
	rankWipedDisk
	rankOtherOS
	rankOtherInstall
	rankRecordedDisk
	rankRecordedInstall
	rankLaterInstall
)

func osRank(m *Machine, d *wire.Disk) int {
	record, marker := m.Installed, d.Contents.Marker
	isRecordedDisk := record != nil && d.ID() == record.Disk
	switch {
	case !isRecordedDisk && (d.ReadOnly || planning.Remote(*d)):
		return rankNoOS
	case marker != nil && record != nil && marker.TaskID == record.TaskID:
		return rankRecordedInstall
	case isLaterInstall(m, marker):
		return rankLaterInstall
	case isRecordedDisk && d.Contents.Blank():
		return rankWipedDisk
	case isRecordedDisk:
		return rankRecordedDisk
	case marker != nil:
		return rankOtherInstall
	case d.Contents.OS != "" && !planning.Removable(*d):
		return rankOtherOS
	}
	return rankNoOS
}

func isLaterInstall(m *Machine, marker *wire.Marker) bool {
	if marker == nil || marker.MachineID != m.ID {
		return false
	}
	return m.Installed == nil || marker.Issued >= m.Installed.At.Unix()
}

func issuedAt(c *wire.Contents) int64 {
	if c.Marker == nil {
		return 0
	}
	return c.Marker.Issued
}

func (o observedOS) isOpenedBy(key RecoveryKey) bool {
	return o.encrypted && key.TaskID == o.taskID && (o.generation == 0 || key.Generation == o.generation)
}

// awaitsReport reports whether a task may have changed the disks since the agent last read them.
func (s *State) awaitsReport(m *Machine) bool {
	t := s.tasks[m.TaskID]
	if !m.Unfinished || t == nil {
		return false
	}
	return t.Status == wire.StatusInstalling || !m.ReportedAt.After(t.StartedAt)
}
