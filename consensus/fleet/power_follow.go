package fleet

import (
	"fmt"
	"strings"
	"time"
)

// Tasks and one-time boots do not switch anything themselves. Their requests are derived from the state after
// each command, and end when the reason for them is gone.

// need is a reason for a machine to netboot. The zero value is none.
type need struct {
	NeedKey
	allows  PowerChange
	expires time.Time
}

// NeedKey tells needs apart, so that none starts a machine twice.
type NeedKey struct {
	id      string // of the one-time boot, or of one run of a task
	consent string // each new consent may start the machine again
	set     bool   // a restore stores a key without an id, which differs from none in the released format
}

// MarshalText writes the key as it is stored.
func (k NeedKey) MarshalText() ([]byte, error) { return []byte(k.id + "/" + k.consent), nil }

// UnmarshalText reads what MarshalText wrote.
func (k *NeedKey) UnmarshalText(text []byte) error {
	last := strings.LastIndex(string(text), "/")
	if last < 0 {
		return fmt.Errorf("invalid power request key %.70q", text)
	}
	*k = NeedKey{id: string(text[:last]), consent: string(text[last+1:]), set: true}
	return nil
}

func (n need) exists() bool { return n.id != "" }

// servedBy reports whether the need has been acted on. Losing a consent makes no new need.
func (n need) servedBy(served NeedKey) bool {
	return served.id == n.id && (n.consent == "" || served.consent == n.consent)
}

func (p *Power) serve(n need) { p.Served = NeedKey{id: n.id, consent: n.consent, set: true} }

// NeedsNetboot reports whether the machine's task or one-time boot waits only for the machine.
func (m *Machine) NeedsNetboot(t *Task) bool { return m.waitingFor(t) != nil && !m.RunsAgent() }

// waitingFor returns the consent of the one-time boot or task that waits for a network boot, or nil.
func (m *Machine) waitingFor(t *Task) *Consent {
	switch {
	case m.IDConflict != "" || m.Held != nil:
		return nil
	case m.NextBoot != nil && m.NextBoot.WantsBoot():
		return &m.NextBoot.Consent
	case t == nil || !t.WantsBoot() || m.IsPutAside():
		return nil
	}
	return &t.Consent
}

// IsPutAside reports whether the machine is protected or out of service.
func (m *Machine) IsPutAside() bool { return m.Protected || m.OutOfService != "" }

func (s *State) needOf(m *Machine) need {
	if m.BMCJob.HoldsMachine() {
		return m.needOfRAIDJob()
	}
	t := s.tasks[m.TaskID]
	consent := m.waitingFor(t)
	if consent == nil {
		return need{}
	}
	if m.NextBoot != nil && consent == &m.NextBoot.Consent {
		return need{NeedKey: NeedKey{id: m.NextBoot.ID}, allows: s.powerOfBoot(m.NextBoot).Change, expires: m.NextBoot.Expires}
	}
	n := need{NeedKey: NeedKey{id: t.runID()}, allows: ChangeNone}
	power, expires := s.powerOfTask(t)
	if t.LeavesForInstaller() { // the BMC sets the boot override while the agent reboots
		n.expires = expires
	}
	if power == nil || t.OverSSH {
		return n
	}
	n.allows, n.expires = power.Change, expires
	if !power.At.IsZero() {
		n.consent = fmt.Sprint(power.At.UnixNano())
	}
	if n.allows == ChangeRestart && m.Netboots > 0 {
		n.allows = ChangePowerOn // it is already on its way to the agent
	}
	return n
}

func (s *State) powerOfBoot(n *NextBoot) *PowerConsent {
	if s.level < LevelConsent || n.Power == nil {
		return &PowerConsent{Change: n.askedChange()}
	}
	return n.Power
}

// powerOfTask returns the task's consent about the power, which may be nil, and when that expires.
func (s *State) powerOfTask(t *Task) (*PowerConsent, time.Time) {
	switch {
	case s.level < LevelConsent:
		return t.powerAtLevel3()
	case t.Approval != nil:
		return t.Power, t.Approval.ExpiresAt
	case t.Power == nil:
		return nil, time.Time{}
	case t.Power.At.IsZero(): // it was adopted from the level before
		return t.Power, t.UpdatedAt.Add(powerRequestLife)
	}
	return t.Power, t.Power.At.Add(powerRequestLife)
}

// followPower updates the power requests of the machines that a command has touched.
func (s *State) followPower(c Command, events []Event) {
	var followed map[string]bool
	for _, e := range events {
		m := s.machines[e.MachineID]
		if m == nil || !m.Power.everControlled() {
			continue
		}
		if e.Type == EventProgress || followed[m.ID] {
			continue
		}
		if followed == nil {
			followed = map[string]bool{}
		}
		followed[m.ID] = true
		s.followMachine(m, c)
	}
}

// everControlled reports whether the machine has, or once had, a BMC or Wake-on-LAN.
func (p *Power) everControlled() bool { return p.Seq > 0 }

func (s *State) followMachine(old *Machine, c Command) {
	m, n := *old, s.needOf(old)
	agentLeft := false
	switch c.Body.(type) {
	case ServeBoot, TakeBoot, ReportMachine:
		if m.IDConflict == "" {
			m.Power.noteNetboot(n, c.At)
		}
		// The machine has outrun the shutdown. If it goes off after all, it is still started again.
		if s.level >= LevelEvidence && m.IDConflict == "" && m.Power.Request.isStopping() && m.Power.Shutdown == ShutdownSent {
			m.Power.Shutdown = ShutdownIgnored
		}
	case LeaveAgent:
		agentLeft = m.NextBoot != nil || s.tasks[m.TaskID].LeavesForInstaller() || m.LeavesForRAID()
	case NotePower:
		if s.level >= LevelDefaults && s.level < LevelHistory { // since then, only a reboot or a dismissal ends it
			m.endMissedReboot(c.At)
		}
	}
	if m.BMC != "" {
		m.Power.endOutdated(n, c.At)
		if s.level >= LevelPlans {
			m.stopBringingBack()
		}
		onTrust := s.level >= LevelConsent && m.Power.Identity == nil
		m.Power.startFor(n, agentLeft, onTrust, c.At)
		m.bringBack(c.At)
	}
	if m.Power.Seq != old.Power.Seq || m.Power.Served != old.Power.Served || m.Power.Shutdown != old.Power.Shutdown {
		s.putMachine(&m, EventMachine)
	}
	// The task carries the failure to its batch, which would otherwise wait for ever.
	t := s.tasks[m.TaskID]
	if t == nil {
		return
	}
	notStarted := t.WantsBoot() && !m.RunsAgent() && m.Power.Failed() != nil
	if t.NotStarted != notStarted {
		t = t.clone()
		t.NotStarted = notStarted
		s.putTask(t, EventStatus)
	}
}

// noteNetboot records that the machine has netbooted, whoever started it.
func (p *Power) noteNetboot(n need, at time.Time) {
	r := p.Request
	if r.isStopping() {
		return // too late: the BMC may have been told
	}
	if r != nil && (r.For != "" || r.Step >= PowerQueue) {
		p.log(at, NetbootBegun)
		r = nil
	}
	p.setRequest(r) // an earlier reading of "off" must not be recorded now
	if n.exists() {
		p.serve(n)
	}
	if p.State == PowerOff {
		p.State, p.CheckedAt = PowerOn, at
	}
	if r == nil || p.Shutdown != ShutdownSent {
		p.Shutdown = NoShutdown
	}
	if failed := p.Failed(); failed != nil && failed.Action != PowerOff {
		p.dismiss()
	}
}

// endOutdated ends what was done for another need.
func (p *Power) endOutdated(n need, at time.Time) {
	if p.lastFailed().isForAnother(n) {
		p.dismiss()
	}
	r := p.Request
	if !r.isForAnother(n) {
		return
	}
	if r.Step > PowerCheck {
		p.log(at, "stopped while "+r.Step.String()+": the network boot is no longer wanted")
	}
	p.setRequest(nil)
}

// isForAnother reports whether r, which may be nil, was made for a need that is not this one.
func (r *PowerRequest) isForAnother(n need) bool { return r != nil && r.For != "" && r.For != n.id }

// startFor starts a request for a need that has not been served. An agent that has left for a one-time
// boot restarts by itself, but its firmware may prefer the disk.
func (p *Power) startFor(n need, agentLeft, onTrust bool, at time.Time) {
	if !n.exists() || !at.Before(n.expires) {
		return
	}
	if n.servedBy(p.Served) && !agentLeft {
		return
	}
	running := p.Request
	if running != nil && running.Netboot && running.Step > PowerCheck {
		p.serve(n) // it is on its way already
		return
	}
	if running.Switches() && running.byPerson() {
		return // that goes first
	}
	p.serve(n)
	if n.allows == ChangeNone && !agentLeft {
		if running != nil && running.For != "" {
			p.setRequest(nil)
		}
		return
	}
	r := &PowerRequest{Action: PowerOn, Netboot: true, AgentLeft: agentLeft, For: n.id, Step: PowerCheck, Expires: n.expires}
	if n.allows == ChangeRestart {
		r.Action, r.OnTrust = PowerCycle, onTrust
	}
	earlier := p.Earlier // a failure that is being retried
	p.dismiss()
	p.Earlier = earlier
	p.setRequest(r)
}
