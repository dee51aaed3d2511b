package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// ProfileBoot is a one-time boot that a machine has started.
type ProfileBoot struct {
	ID      string    `json:"id"`
	Profile string    `json:"profile"`
	Digest  string    `json:"digest"`
	Erases  bool      `json:"erases,omitempty"`
	Token   string    `json:"token"`
	MAC     string    `json:"mac"`
	By      string    `json:"by"`
	At      time.Time `json:"at"` // when its script was served
	// TaskID is set if it is the installer of a task.
	TaskID string `json:"task_id,omitempty"`

	Disk      *wire.PlanDisk  `json:"disk,omitempty"` // that may be erased
	AlsoDisks []wire.PlanDisk `json:"also_disks,omitempty"`
	// Unchosen counts the last of its disks that were not chosen for the OS, though the installer might erase them.
	Unchosen int     `json:"unchosen,omitempty"`
	PlanHash string  `json:"plan_hash,omitempty"`
	CameUp   *CameUp `json:"came_up,omitempty"`
	// HostKeys are those of that report, as in Installed.
	HostKeys []string `json:"host_keys,omitempty"`
}

// Disks are those that the profile was allowed to erase.
func (b *ProfileBoot) Disks() []wire.PlanDisk {
	if b.Disk == nil {
		return nil
	}
	return append([]wire.PlanDisk{*b.Disk}, b.AlsoDisks...)
}

// apply hands the request to the first caller. A second node, or a second attempt, is refused.
func (b TakeBoot) apply(s *State, c Command) (any, error) {
	old := s.MachineByMAC(b.MAC)
	if old != nil && s.tasks[old.TaskID].hasOpenInstaller() {
		return b.startInstaller(s, old, c)
	}
	if old == nil || old.NextBoot == nil || old.NextBoot.ID != b.ID {
		return nil, refuse(Conflict, "the boot request for MAC %s is no longer active", b.MAC)
	}
	n := old.NextBoot
	p, err := s.CheckBoot(old, n.Profile)
	switch {
	case err != nil:
		return nil, err
	case p.Digest != n.Digest:
		return nil, refuse(Precondition, "profile %s has changed since the boot was requested", n.Profile)
	case b.another(old.IDs):
		return nil, s.refuseAnother(old, b, c)
	case n.Lapsed(c.At):
		return nil, refuse(Precondition, "machine %s did not boot profile %s within %s", old.Name, n.Profile, plain.Minutes(n.life()))
	case n.Erases && (!n.coversPlan() || n.Approval.Lapsed(c.At)):
		return nil, refuse(Precondition, "profile %s is not approved to erase disks on machine %s", n.Profile, old.Name)
	case !n.Ready(c.At):
		return nil, refuse(Precondition, "the disks on machine %s were not verified against the approved plan within the last %s", old.Name, plain.Minutes(diskCheckLife))
	}
	if err := old.checkPowerStays(); err != nil {
		return nil, err
	}
	if n.Erases { // a last check that machine and disk are the approved ones
		plan, err := s.BootPlan(old, p, n)
		if err == nil && plan.Hash() != n.PlanHash {
			err = refuse(Precondition, "%s", strings.Join(PlanChanges(n.Plan, &plan), "; "))
		}
		if err != nil {
			return nil, refuse(Precondition, "the disks that profile %s would erase on machine %s do not match the approved plan: %v", n.Profile, old.Name, err)
		}
	}
	m := s.afterTake(old, n, p, b.MAC, c)
	if n.Erases {
		s.keepBootEvidence(c, m, n)
		s.endEveryBootForInstall(m, c)
		m.TaskID = "" // what a task has put there is gone
	}
	s.putMachine(m, EventMachine)
	if old.TaskID != m.TaskID {
		s.settle(old.TaskID)
	}
	s.recordTake(c, m, n)
	return m, nil
}

// afterTake returns a copy of the machine, whose firmware has been given the profile of the request.
func (s *State) afterTake(old *Machine, n *NextBoot, p *Profile, mac string, c Command) *Machine {
	m := *old
	m.NextBoot = nil
	taken := &ProfileBoot{ID: n.ID, Profile: n.Profile, Digest: n.Digest, Erases: n.Erases, Token: n.Token, MAC: strings.ToLower(mac), By: n.By, At: c.At}
	m.LastBoot = taken
	if !n.Erases {
		return &m
	}
	taken.Disk, taken.AlsoDisks, taken.PlanHash = new(n.Plan.Erase), n.Plan.AlsoErase, n.PlanHash
	written := n.Disks()
	if s.level >= LevelHosts {
		taken.Unchosen = max(0, len(written)-p.ChosenDisks(n.AlsoDisks))
	}
	if s.planSays(n.Plan, planning.InstallerChoosesDisk) {
		taken.Unchosen = len(written)
		s.doubtBlankDisks(&m, written)
	}
	if s.level >= LevelHistory { // a data disk that the installer may have spared must not look like its OS
		written = written[:len(written)-taken.Unchosen]
		m.InstallerDisks = diskIDsOf(written)
	}
	// From here on, only the installer knows what is on the disk.
	m.Installed, m.Erased, m.Unfinished, m.Erasing = nil, nil, false, nil
	m.KeptSpec, m.StorageKey, m.FastBootKey = nil, "", ""
	m.WrittenBy, m.AgentDone = p.Name, true // its firmware has asked, so its agent is gone
	for _, disk := range written {
		s.setInventory(&m, withContents(withoutHostStorage(m.Inventory), disk.DiskID, wire.Contents{Table: "gpt", OS: p.planName()}))
	}
	return &m
}

// doubtBlankDisks records that any of the disks may now hold an OS, so that none can be erased as a blank one.
func (s *State) doubtBlankDisks(m *Machine, disks []wire.PlanDisk) {
	for _, disk := range disks {
		if disk.Contents.Blank() {
			s.setInventory(m, withContents(m.Inventory, disk.DiskID, wire.Contents{Signatures: []string{wire.UnknownData}}))
		}
	}
}

func (s *State) recordTake(c Command, m *Machine, n *NextBoot) {
	var disks []string
	if n.Erases {
		disks = n.Plan.DiskNames()
	}
	s.recordBoot(c, m, n, "", audit.Fact{Kind: "boot.started", Args: audit.Args{"profile": n.Profile, "requester": n.By, "disks": disks}})
}

// another reports whether the firmware's UUID is another machine's. A missing UUID proves nothing,
// since not all firmware sends it.
func (b TakeBoot) another(ids IDs) bool {
	return ids.UUID != "" && len(b.UUIDs) > 0 && !slices.Contains(b.UUIDs, ids.UUID)
}

// refuseAnother handles a machine with a known MAC but a different UUID. A request that erases is
// cancelled; any other stays for the intended machine.
func (s *State) refuseAnother(m *Machine, b TakeBoot, c Command) error {
	why := audit.Phrase{Kind: "other_uuid", Args: audit.Args{"seen": fmt.Sprintf("%.40s", b.UUIDs[0]), "mac": strings.ToLower(b.MAC), "uuid": m.IDs.UUID}}
	t := s.tasks[m.TaskID]
	if t.hasOpenInstaller() || m.NextBoot.Erases {
		s.record(c, audit.Record{Machine: m.ID}, audit.Fact{Kind: "machine.alarm", Args: audit.Args{"machine": m.Name, "reason": why, "suspended": false}})
		s.dropErasing(m, c, why)
	}
	if t.hasOpenInstaller() {
		s.review(t, why, c)
	}
	return refuse(Conflict, "%s", s.wordPhrase(why))
}

// keepBootEvidence records which disk was handed to a profile, and who approved it.
func (s *State) keepBootEvidence(c Command, m *Machine, n *NextBoot) {
	s.addEvidence(&Evidence{MachineID: m.ID, TaskID: n.ID, Serial: m.IDs.Serial, Disks: n.Plan.DiskNames(),
		Held: n.Plan.Erase.Contents.OS, PlanHash: n.PlanHash, ApprovedBy: n.Approval.People(), ApprovedFrom: n.Approval.From, ApprovedAt: n.Approval.At,
		Image: n.Plan.Image.Name, Digest: n.Digest, StartedAt: c.At, Result: ResultHandedOver})
}

// ResultHandedOver is the result for a profile that erases, whose installer LPMOS cannot observe.
const ResultHandedOver wire.Status = "handed_over"

// MachineByBoot finds the machine that took the boot with this token, or nil.
func (s *State) MachineByBoot(token string) *Machine {
	if m := s.machines[s.byBoot[token]]; m != nil && m.LastBoot != nil && m.LastBoot.Token == token {
		return m
	}
	return nil
}

// BootByToken finds the machine that booted a profile with this token, once or every time, and that
// boot. Both are nil if there is none.
func (s *State) BootByToken(token string) (*Machine, *ProfileBoot) {
	if m := s.MachineByBoot(token); m != nil {
		return m, m.LastBoot
	}
	return s.EveryBootByToken(token)
}

// AnswerFor renders an answer file for the machine that booted with this token. After a one-time boot,
// it refuses once the time is up or the profile has changed.
func (s *State) AnswerFor(token, name, node, addr string, at time.Time) (text string, m *Machine, err error) {
	m, b := s.BootByToken(token)
	if m == nil {
		return "", nil, refuse(NotFound, "no machine booted a profile with this token")
	}
	p := s.Profile(b.Profile)
	once := b == m.LastBoot
	tooLate := b.CameUp != nil || at.Sub(b.At) > answerLife
	switch {
	case p == nil, once && p.Digest != b.Digest:
		return "", m, refuse(NotFound, "profile %s has changed since machine %s booted it", b.Profile, m.Name)
	case once && tooLate:
		return "", m, refuse(NotFound, "machine %s can no longer download the answer files for profile %s because access expired", m.Name, b.Profile)
	}
	if p.Kind == ProfileRescue && name == RescueKeysFile {
		return strings.Join(s.RescueKeys(m), "\n"), m, nil
	}
	values := Values{Node: node, MAC: b.MAC, Addr: addr, Token: token}
	if b.TaskID != "" {
		t := s.TaskByPhoneToken(token)
		if t == nil || t.Redacted || (!t.InstallerRuns() && !t.Silent) {
			return "", m, refuse(NotFound, "machine %s can no longer download the answer files for profile %s because task %s has ended", m.Name, b.Profile, b.TaskID)
		}
		values = values.WithPlan(t.Plan)
		if name == userDataFile {
			return t.Plan.FirstBoot.UserData, m, nil
		}
	}
	for _, a := range p.Answers {
		if a.Name == name {
			text, err = p.Expand(a.Text, m, values, s.WithPaths(m, b.Disks()))
			return text, m, err
		}
	}
	return "", m, refuse(NotFound, "profile %s has no answer file %.64q", p.Name, name)
}

// RescueKeysFile is the one answer file of the rescue system.
const RescueKeysFile = "authorized_keys"

// RescueKeys are the SSH keys that a reinstall would give the machine, or else those of the default preset.
// A held machine always gets the keys that it was installed with, so that its holder can log in.
func (s *State) RescueKeys(m *Machine) []string {
	installed, _ := s.InstalledWith(m)
	return s.rescueKeys(m, installed.SSHKeys)
}

func (s *State) rescueKeys(m *Machine, installed []string) []string {
	if s.Preset(m.Preset) == nil && len(installed) > 0 {
		return installed
	}
	keys := cmp.Or(s.Preset(m.Preset), s.DefaultPreset(), &Preset{}).SSHKeys
	if m.Allocation() != nil {
		return slices.Concat(installed, keys)
	}
	return keys
}

// AwaitsInstaller reports whether a profile was handed its disk, and neither the new system nor the
// agent has reported since.
func (m *Machine) AwaitsInstaller() bool {
	b := m.LastBoot
	return b != nil && b.Erases && b.CameUp == nil && m.WrittenBy != ""
}

// installing reports whether a profile may still be writing to the disk: neither its system nor the
// agent has reported, and answer files are still being served.
func (m *Machine) installing(at time.Time) bool {
	return m.AwaitsInstaller() && at.Sub(m.LastBoot.At) <= answerLife
}

func (m *Machine) refuseInstalling() error {
	return refuse(Conflict, "machine %s may still be installing from profile %s, which has not reported; if it is not, cancel that first: lpmos machine boot %s --cancel", m.Name, m.LastBoot.Profile, m.Name)
}

// bootUp handles ReportUp from a system that a profile installed.
func (s *State) bootUp(b ReportUp, c Command) (any, error) {
	old := s.MachineByBoot(b.PhoneToken)
	if old == nil {
		return nil, refuse(NotFound, "no install is waiting for this report")
	}
	if old.LastBoot.CameUp != nil {
		return old, nil
	}
	if c.At.Sub(old.LastBoot.At) > answerLife {
		return nil, refuse(Conflict, "the first-boot report from machine %s for profile %s arrived too late", old.Name, old.LastBoot.Profile)
	}
	m, boot := *old, *old.LastBoot
	boot.CameUp = &CameUp{At: c.At, Hostname: b.Hostname, IP: b.IP}
	if s.level >= LevelPlans {
		boot.HostKeys = b.HostKeys
	}
	m.LastBoot = &boot
	nameOf := ""
	switch other := s.named(b.Hostname); {
	case !boot.Erases || !plain.ValidHostname(b.Hostname):
	case boot.TaskID != "" && s.hasOwnHostname(&m, b):
	case other != nil && other.ID != m.ID: // a shared name could mislead an approver
		nameOf = other.ID
	default:
		m.Name = b.Hostname
	}
	s.putMachine(&m, EventMachine)
	s.record(c, audit.Record{Machine: m.ID, Serial: m.IDs.Serial, Image: boot.Digest, PlanHash: boot.PlanHash},
		audit.Fact{Kind: "boot.came_up", Args: audit.Args{"machine": m.Name, "profile": boot.Profile, "hostname": b.Hostname, "name_of": nameOf}})
	return &m, nil
}
