package fleet

import (
	"cmp"
	"time"
)

// An outage is stored, so that no phase, restart or other problem can hide or clear it. A node decides when silence
// becomes an outage (package appliance/presence). The rules keep the evidence for that decision, and end the outage.

// Monitoring is what tells an outage from routine work. It is zero below LevelOutages.
type Monitoring struct {
	Down      DownCause `json:"down,omitempty"`
	DownSince time.Time `json:"down_since,omitzero"`
	// BootedAt is when the machine began a boot that LPMOS has observed, until its OS answers.
	BootedAt time.Time `json:"booted_at,omitzero"`
	// LoopingSince is when the first of several unanswered boots began, if nobody has ordered the later ones. It is
	// zero below LevelDefaults.
	LoopingSince time.Time `json:"looping_since,omitzero"`
	// OtherMAC says that the OS is unseen because only a MAC that is not the machine's answers at its address.
	OtherMAC bool `json:"other_mac,omitempty"`
	// AnyMAC says that a user has accepted such answers, until the next install.
	AnyMAC bool `json:"any_mac,omitempty"`
	// LostAddress is where the OS was, until it fell silent there and another machine answered.
	LostAddress string `json:"lost_address,omitempty"`
	// TimesUserData is false if the user data started before LevelOutages.
	TimesUserData bool `json:"times_user_data,omitempty"`
	// InProfile says that it has booted a rescue system or another profile instead of its OS. Probes cannot tell the
	// two apart, so that lasts until the next power-off or boot into the agent. It needs LevelDefaults.
	InProfile bool `json:"in_profile,omitempty"`
	// MayStopUntil is set if a request has ended before its shutdown was seen. It needs LevelDefaults.
	MayStopUntil time.Time `json:"may_stop_until,omitzero"`

	// The rest needs LevelHistory. UnansweredSince is set while the OS does not answer the probes for a rollout.
	UnansweredSince time.Time `json:"unanswered_since,omitzero"`
	// ReportPredatesBoot and InstallMisdated are set if a clock that went back has put times in another order than the
	// log's: those of the OS's last report and BootedAt, and those of the install and the agent's last report.
	ReportPredatesBoot bool `json:"report_predates_boot,omitempty"`
	InstallMisdated    bool `json:"install_misdated,omitempty"`
}

// DownCause says why a machine does not serve. Its values are stored.
type DownCause string

// The causes.
const (
	DownOrdered DownCause = "ordered" // a person had it powered off through LPMOS, or has taken it out of service
	DownOff     DownCause = "off"     // the BMC has reported a power-off that LPMOS did not order
	DownOutage  DownCause = "outage"
)

func (w *Monitoring) setDown(cause DownCause, at time.Time) {
	if w.Down == cause {
		return
	}
	w.Down = cause
	w.DownSince = at
	if cause == "" {
		w.DownSince = time.Time{}
	}
}

// followOutage updates m, which is about to replace old. Every change of a machine passes through here, so it does not
// matter which command has brought the evidence.
func (s *State) followOutage(old, m *Machine) {
	if s.level < LevelOutages || old == nil {
		return
	}
	keepSilentBMC(old, m)
	w := &m.Monitoring
	if installedTask(old) != installedTask(m) || (m.Unfinished && !old.Unfinished) {
		*w = Monitoring{}
	}
	poweredOn := false
	switch {
	case m.IsOff() && (m.OutOfService != "" || ordersDowntime(old) || ordersDowntime(m)):
		w.setDown(DownOrdered, s.now)
	case m.IsOff() && w.Down == "":
		w.setDown(causeOfPowerOff(old, m), s.now)
	case w.Down == DownOutage && m.OutOfService != "":
		w.setDown("", s.now)
	case w.Down == DownOutage && osCanAnswer(m):
		poweredOn = m.Power.State == PowerOn && (old.IsOff() || old.Power.WasOff)
	case w.Down != "" && m.Power.State == PowerOn:
		w.setDown("", s.now)
		poweredOn = true
	}
	leftAgent := m.AgentDone && !old.AgentDone
	netbooted := m.Netboots > old.Netboots || (m.LastBoot != nil && m.LastBoot.At.Equal(s.now))
	if poweredOn || leftAgent || netbooted {
		if s.level >= LevelDefaults && !leftAgent && s.continuesBootLoop(old, m) {
			w.LoopingSince = cmp.Or(w.LoopingSince, w.BootedAt)
		} else {
			w.LoopingSince = time.Time{}
		}
		w.BootedAt = s.now
	}
}

// longestPauseInLoop tells a server that keeps losing power from one that is switched on again the next morning.
const longestPauseInLoop = 10 * time.Minute

// continuesBootLoop reports whether a boot that begins now was ordered by nobody, and follows an unanswered one.
func (s *State) continuesBootLoop(old, m *Machine) bool {
	w := old.Monitoring
	isOrdered := w.Down == DownOrdered || old.Power.Request.Switches() || m.Power.Request.Switches()
	isRequestedNetboot := (old.Netboots == 0 && m.Netboots > 0) || (m.LastBoot != nil && m.LastBoot.At.Equal(s.now))
	wasOffForLong := w.Down == DownOff && s.now.Sub(w.DownSince) > longestPauseInLoop
	return !w.BootedAt.IsZero() && !isOrdered && !isRequestedNetboot && !wasOffForLong
}

// noteUnwatchedPowerOff makes an outage of a power-off that would be a notice, because it may have been a power cut.
func (s *State) noteUnwatchedPowerOff(m *Machine) {
	if m.IsOff() && m.Monitoring.Down == "" && causeOfPowerOff(s.machines[m.ID], m) == DownOff {
		m.Monitoring.setDown(DownOutage, s.now)
	}
}

func installedTask(m *Machine) string {
	if m.Installed == nil {
		return ""
	}
	return m.Installed.TaskID
}

// ordersDowntime reports whether the machine's power request is a power-off, or shuts it down for an install or erase.
// A plain restart ends no outage.
func ordersDowntime(m *Machine) bool {
	r := m.Power.Request
	if r == nil {
		return false
	}
	replacesOS := r.For != "" && (m.NextBoot == nil || m.NextBoot.Erases)
	return r.Action == PowerOff || (replacesOS && r.isStopping())
}

func causeOfPowerOff(old, m *Machine) DownCause {
	restarts := m.Power.Request.Switches() || m.Power.OwesStart()
	switch {
	case restarts || old.Power.lastFailed().isStopping():
		return DownOrdered
	case hasSilentBMC(old): // probably a power cut
		return DownOutage
	}
	return DownOff
}

// osCanAnswer reports whether a node is known to probe the OS, or expects its first report. For any other OS, a
// power-on is the best evidence.
func osCanAnswer(m *Machine) bool {
	in := m.Installed
	switch {
	case in == nil || m.Unfinished:
		return false
	case in.hasStarted():
		return in.Address != "" || !in.UnseenSince.IsZero()
	}
	return !in.Config.Silent() && in.Relayed == "" && !in.SilenceAccepted
}

func hasSilentBMC(m *Machine) bool {
	return m.Power.Problem.Is(ProblemUnreachable) && m.Power.Protocol != ""
}

// keepSilentBMC keeps a BMC's silence on record while the BMC is tried again.
func keepSilentBMC(old, m *Machine) {
	if hasSilentBMC(old) && m.Power.Problem == nil && m.Power.State == "" && m.BMC == old.BMC {
		m.Power.Problem = new(*old.Power.Problem)
		m.Power.Problem.Stopped = nil
	}
}

// noteOutage applies what LevelOutages has added to a Presence.
func (s *State) noteOutage(p Presence, c Command) {
	old := s.machines[p.MachineID]
	if old == nil || old.Installed == nil || old.Installed.TaskID != p.TaskID {
		return
	}
	m := *old
	w := &m.Monitoring
	isSameBoot := w.BootedAt.Equal(p.BootedAt)
	switch {
	case p.Outage:
		if w.Down == "" && isSameBoot && !m.UnseenSince().IsZero() {
			w.setDown(DownOutage, c.At)
		}
	case !p.UnseenSince.IsZero():
		w.OtherMAC = p.OtherMAC
	case m.RunsSystem(): // otherwise the agent may have answered
		w.OtherMAC = false
		if w.Down == DownOutage || !m.IsOff() { // an answer may be older than a power-off
			w.setDown("", c.At)
		}
		if isSameBoot {
			w.BootedAt, w.LoopingSince = time.Time{}, time.Time{}
		}
	}
	if *w != old.Monitoring {
		s.putMachine(&m, EventMachine)
	}
}

// adoptOutagesOfLevel8 keeps the outages that were listed, and takes every earlier power-off as intended.
func (s *State) adoptOutagesOfLevel8(c Command) {
	for _, old := range s.Machines() {
		m := *old
		isUnread := m.HasBMC() && m.Power.State == "" && m.Power.Problem == nil
		// A restore forgets the reading, but keeps NoShutdown only for a machine that was off.
		wasOffInBackup := m.HasBMC() && m.Power.State == "" && m.Power.Shutdown == NoShutdown && m.Power.CheckedAt.IsZero() &&
			m.Power.Protocol != "" && !m.UnseenSince().IsZero()
		switch {
		case m.IsOff() || m.Power.WasOff || wasOffInBackup:
			m.Monitoring.setDown(DownOrdered, c.At)
		case m.UnseenSince().IsZero() || isUnread:
			continue
		case m.Power.Request.Switches() || IsBootingAtLevel8(old, c.At):
			m.Monitoring.BootedAt = c.At
		default:
			m.Monitoring.setDown(DownOutage, c.At)
		}
		s.putMachine(&m, EventMachine)
	}
}

// IsBootingAtLevel8 reports whether a power action of the last ten minutes explains the silence of the OS.
func IsBootingAtLevel8(m *Machine, now time.Time) bool {
	logs := m.Power.Logs
	if len(logs) == 0 || m.Power.State != PowerOn {
		return false
	}
	lastAction := logs[len(logs)-1].At
	return m.UnseenSince().Before(lastAction) && now.Sub(lastAction) < 10*time.Minute
}
