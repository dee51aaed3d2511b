package fleet

import (
	"time"

	"github.com/lpmos/lpmos/agent/plain"
)

// BootAction is what a machine that netboots is told to do.
type BootAction string

// The answers. A machine with nothing to do boots its own disk.
const (
	BootAgent BootAction = "agent"
	BootLocal BootAction = "local"
	BootOnce  BootAction = "profile" // what it was asked to boot once
	BootHold  BootAction = "hold"    // the agent is wanted and does not start: wait for a person

	BootEveryTime BootAction = "every-time" // the profile that it boots in place of its disk
)

// BootDecision is the answer with its reason.
type BootDecision struct {
	Action    BootAction
	MachineID string // empty for a machine not known
	Name      string
	Reason    string // a sentence
	// LocalDrive is the BIOS drive to boot for BootLocal, counted from 0.
	LocalDrive int
	// OtherDrives are tried in turn if that one does not boot. Only a mirror has any.
	OtherDrives []int
	// SecureBoot is whether Secure Boot was on when the machine reported last.
	SecureBoot bool
	// Once is what it is asked to boot, for BootOnce.
	Once *NextBoot
	// Every is what it is set to boot, for BootEveryTime.
	Every *EveryBoot
	// Expired says that it boots its OS although it has an open task, because the task's approval has expired.
	Expired bool
}

// Boot decides what the machine with this hardware address boots. It changes
// nothing: an unknown machine costs no log entry.
//
// A machine boots the agent if it has never reported, has a task, has an unfinished install (its disk does
// not boot), or is known to be blank. Otherwise it boots its own disk. A profile that it boots every
// time yields to tasks and one-time boots only. After too many boots without a report, it is held
// instead of booting the agent. A task whose approval has expired does not keep a machine from its OS.
func (s *State) Boot(mac string) BootDecision { return s.BootAt(mac, time.Time{}) }

// BootAt is like Boot but ignores boot requests that have expired by now. With the zero time, a
// request counts until its expiry is in the log.
func (s *State) BootAt(mac string, now time.Time) BootDecision {
	m, t := s.MachineByMAC(mac), s.TaskForMAC(mac)
	if m == nil {
		if t != nil && t.Netboots >= maxNetboots {
			return BootDecision{Action: BootHold, Reason: holdText}
		}
		if t != nil {
			return BootDecision{Action: BootAgent, Reason: "task " + t.ID + " is waiting for this machine"}
		}
		return BootDecision{Action: BootAgent, Reason: "new machine, inventory only (disks are not modified)"}
	}
	d := BootDecision{MachineID: m.ID, Name: m.Name, LocalDrive: localDrive(m), SecureBoot: m.Inventory != nil && m.Inventory.Firmware.SecureBoot}
	drives := mirrorDrives(m)
	if len(drives) > 0 {
		d.LocalDrive, d.OtherDrives = drives[0], drives[1:]
	}
	expired := m.approvalExpired(t, now) && m.MayHaveOS()
	installer := BootOfTask(t)
	switch {
	case m.BMCJob.HoldsMachine():
		d.Action, d.Reason = BootAgent, "a RAID volume is being changed"
	case t.InstallerRuns() && !m.asked(now):
		d.Action, d.Reason = BootLocal, "task "+t.ID+" has started the installer of profile "+t.Spec.Profile
	case installer != nil && installer.Ready(now) && !expired:
		d.Action, d.Reason, d.Once = BootOnce, "for task "+t.ID, installer
	case t != nil && !t.WaitsForTurn && !expired:
		d.Action, d.Reason = BootAgent, "task "+t.ID+" is "+string(t.Status)
	case m.asked(now) && !m.NextBoot.Ready(now):
		d.Action, d.Reason = BootAgent, "verifying the disks before profile "+m.NextBoot.Profile+" is allowed to erase them"
	case m.asked(now) && m.NextBoot.Agent():
		d.Action, d.Reason = BootAgent, plain.Who(m.NextBoot.By)+" requested a hardware rescan"
	case m.asked(now):
		d.Action, d.Reason, d.Once = BootOnce, "requested by "+plain.Who(m.NextBoot.By)+" (one-time boot)", m.NextBoot
	case m.mayBootEveryTime():
		d.everyTime(m.EveryBoot)
	case m.Unfinished && m.HalfErased:
		d.Action, d.Reason = BootAgent, "the erase did not finish, so the local disk is not bootable"
	case m.Unfinished:
		d.Action, d.Reason = BootAgent, "the last install did not finish, so the local disk is not bootable"
	case m.Installed != nil:
		d.Action, d.Reason = BootLocal, m.Installed.Image+" was installed by task "+m.Installed.TaskID
	case m.LastBoot != nil && m.LastBoot.Erases:
		d.Action, d.Reason = BootLocal, "profile "+m.LastBoot.Profile+" was used to install the OS"
	case m.WrittenBy != "":
		d.Action, d.Reason = BootLocal, "profile "+m.WrittenBy+" was used to install the OS"
	case m.Erased != nil:
		d.Action, d.Reason = BootAgent, "the machine was erased by task "+m.Erased.TaskID
	case m.BootsBy == bootsByDisk:
		d.Action, d.Reason = BootLocal, "the machine has an existing OS and no open task"
	case m.Expected():
		d.Action, d.Reason = BootAgent, "declared machine, inventory only (disks are not modified)"
	case isKnownBlank(m):
		d.Action, d.Reason = BootAgent, "the machine has blank disks and no open task"
	case m.DiskLoop && !m.MayHaveOS():
		d.Action, d.Reason = BootAgent, "the local disks failed to boot, and no OS was found on them"
	default:
		d.Action, d.Reason = BootLocal, "the machine has no open task"
	}
	if expired && d.Action != BootAgent {
		d.Expired, d.Reason = true, "the approval of task "+t.ID+" expired"
	}
	if d.Action == BootAgent && m.Netboots >= maxNetboots {
		d.Action, d.Reason = BootHold, holdText
		if m.BMCJob.HoldsMachine() {
			return d
		}
		if t == nil && !m.Unfinished { // it has nothing to do
			d.Action = BootLocal
		}
		if t == nil && m.mayBootEveryTime() {
			d.everyTime(m.EveryBoot)
		}
	}
	return d
}

// approvalExpired is about the open task, which may be nil. The expiry may not be in the log yet.
func (m *Machine) approvalExpired(t *Task, now time.Time) bool {
	if t == nil || m.isReturnErase(t) {
		return false
	}
	return !t.ExpiredAt.IsZero() || (!now.IsZero() && t.Lapsed(now))
}

func (d *BootDecision) everyTime(e *EveryBoot) {
	d.Action, d.Reason, d.Every = BootEveryTime, "set by "+plain.Who(e.By), e
}

// asked reports whether the machine is to boot a profile, or the agent before that.
func (m *Machine) asked(now time.Time) bool {
	n := m.NextBoot
	if n == nil || !n.WantsBoot() {
		return false
	}
	return now.IsZero() || !n.Lapsed(now)
}

// bootTokens are the secrets of its boots into profiles.
func (m *Machine) bootTokens() (out []string) {
	if m.NextBoot != nil {
		out = append(out, m.NextBoot.Token)
	}
	if m.LastBoot != nil {
		out = append(out, m.LastBoot.Token)
	}
	if m.EveryBoot != nil {
		out = append(out, m.EveryBoot.Token)
	}
	return out
}

// localDrive guesses the BIOS number of the installed disk.
func localDrive(m *Machine) int {
	switch {
	case m.Installed != nil:
		return m.BIOSDrive(m.Installed.Disk)
	case len(m.InstallerDisks) > 0:
		return m.BIOSDrive(m.InstallerDisks[0])
	}
	return 0
}

// NoteDiskLoop records that a machine keeps returning to the network when it is sent to its disks.
type NoteDiskLoop struct{ MachineID string }

func (b NoteDiskLoop) apply(s *State, _ Command) (any, error) {
	old := s.machines[b.MachineID]
	if old == nil || old.DiskLoop {
		return nil, nil
	}
	m := *old
	m.DiskLoop = true
	s.putMachine(&m, EventMachine)
	return nil, nil
}

// DiskLoopToNote returns the command that ends the boot loop of the machine with this MAC, or nil if there is none.
func (s *State) DiskLoopToNote(mac string) Body {
	m := s.MachineByMAC(mac)
	if s.level < LevelVerified || m == nil || m.DiskLoop || m.MayHaveOS() {
		return nil
	}
	return NoteDiskLoop{MachineID: m.ID}
}

// MayHaveOS is false only if neither the machine's record nor any of its disks suggests an OS.
func (m *Machine) MayHaveOS() bool {
	wasInstalled := m.Installed != nil || m.WrittenBy != "" || (m.LastBoot != nil && m.LastBoot.Erases)
	isInUse := m.Protected || m.BootsBy == bootsByDisk || m.EveryBoot != nil
	return wasInstalled || isInUse || m.Inventory == nil || disksMayHoldOS(m)
}
