package fleet

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// The node that boots a machine decides on its bootloader (package netboot). The rules only store the result, and
// guard the reboots by which the next bootloader is tried.

// BootloaderShim is the bootloader for Secure Boot.
const BootloaderShim = "shim"

// maxBootloaderRetries is how many such reboots one approval allows.
const maxBootloaderRetries = 2

// LearnedBootloader has the fields of bootloader.Learned.
type LearnedBootloader struct {
	Seq      uint64    `json:"seq"`
	Use      string    `json:"use,omitempty"`
	Failed   string    `json:"failed,omitempty"`
	Hung     bool      `json:"hung,omitempty"`
	Misses   int       `json:"misses,omitempty"`
	Reported time.Time `json:"reported,omitzero"`
}

type (
	// LearnBootloader stores what a node has learned, unless the machine has something as new.
	LearnBootloader struct {
		MachineID string
		Learned   LearnedBootloader
	}

	// RetryBootloader reboots a machine that has shown no sign of life since it downloaded a bootloader.
	RetryBootloader struct {
		MachineID string
		Since     time.Time
	}
)

func (b LearnBootloader) apply(s *State, _ Command) (any, error) {
	old := s.machines[b.MachineID]
	if old == nil {
		return nil, refuse(NotFound, "machine %s not found", b.MachineID)
	}
	if b.Learned.Seq > old.Learned.Seq {
		m := *old
		m.Learned = b.Learned
		m.Learned.Use, m.Learned.Failed = plain.Cut(b.Learned.Use), plain.Cut(b.Learned.Failed)
		s.putMachine(&m, EventMachine)
	}
	return nil, nil
}

// forgetBootloader starts over, as when an operator changes the setting.
func (m *Machine) forgetBootloader() {
	m.Learned = LearnedBootloader{Seq: m.Learned.Seq + 1}
	m.Keeps2019 = false
}

// hasOwnOS reports whether the machine was installed or adopted.
func (m *Machine) hasOwnOS() bool {
	byProfile := m.WrittenBy != "" || (m.LastBoot != nil && m.LastBoot.Erases)
	return m.Installed != nil || byProfile || m.BootsBy == bootsByDisk || m.Protected
}

// Keeps2019 reports whether the machine boots its disk through the iPXE that it had before the upgrade.
func (s *State) Keeps2019(m *Machine) bool {
	return m.Keeps2019 || (s.level < LevelVerified && m.hasOwnOS())
}

func (s *State) adoptBootloadersOfLevel6() {
	for _, old := range s.Machines() {
		if old.hasOwnOS() {
			m := *old
			m.Keeps2019 = true
			s.putMachine(&m, EventMachine)
		}
	}
}

// MayRetryBootloader reports whether the machine is one that an approval may allow such reboots for.
func (s *State) MayRetryBootloader(m *Machine) bool {
	hasOS := func(d wire.Disk) bool { return d.Contents.OS != "" }
	if m.hasOwnOS() || (m.Inventory != nil && slices.ContainsFunc(m.Inventory.Disks, hasOS)) {
		return false
	}
	return s.level >= LevelVerified && m.HasBMC() && !m.BootsByVirtualMedia()
}

// allowRetries adds bootloader retries to a power permission that the task was granted at the given time, if that
// permission lets LPMOS boot the machine.
func (s *State) allowRetries(t *Task, at time.Time) {
	isNew := t.Power.allowed() != "" && t.Power.At.Equal(at)
	if isNew && s.MayRetryBootloader(s.machines[t.MachineID]) {
		power := *t.Power
		power.Retries = maxBootloaderRetries
		t.Power = &power
	}
}

// CheckBootloaderRetry says why the machine cannot be rebooted for its next bootloader now.
func (s *State) CheckBootloaderRetry(id string, at time.Time) error {
	m := s.machines[id]
	if m == nil {
		return refuse(NotFound, "machine %s not found", id)
	}
	t, n := s.tasks[m.TaskID], s.needOf(m)
	switch {
	case t == nil || m.waitingFor(t) != &t.Consent || t.Power == nil || t.Power.Retries == 0 || !at.Before(n.expires):
		return refuse(Conflict, "no approval allows another reboot of machine %s", m.Name)
	case !s.MayRetryBootloader(m) || m.RunsAgent():
		return refuse(Conflict, "machine %s may be running an OS or the agent", m.Name)
	// Even if the BMC is another machine's, this stops only what the same approval has started.
	case m.Power.Request != nil || m.Power.State != PowerOn || m.Power.StartedFor != n.id:
		return refuse(Conflict, "machine %s is not waiting in a network boot for task %s", m.Name, t.ID)
	}
	return nil
}

func (b RetryBootloader) apply(s *State, c Command) (any, error) {
	if err := s.CheckBootloaderRetry(b.MachineID, c.At); err != nil {
		return nil, err
	}
	m := *s.machines[b.MachineID]
	t, n := s.tasks[m.TaskID].clone(), s.needOf(&m)
	power := *t.Power
	power.Retries--
	t.Power = &power
	t.log(c.At, "the bootloader failed; rebooting the machine to try another one")
	m.Power.setRequest(&PowerRequest{Action: PowerCycle, Netboot: true, For: n.id, Step: PowerCheck, Expires: n.expires,
		StuckSince: b.Since})
	s.putMachine(&m, EventMachine)
	s.putTask(t, EventStatus)
	return nil, nil
}
