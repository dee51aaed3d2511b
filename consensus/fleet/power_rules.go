package fleet

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

type (
	// AskPower is a person's request. The result is a *Machine.
	AskPower struct {
		MachineID, Action string
		Hard, Netboot     bool `json:",omitempty"`
		// Erases, if set, is the hash of the approved plan that the person was told a start would carry out,
		// or "" if they were told of none. CancelInstall cancels that plan instead.
		Erases        *string `json:",omitempty"`
		CancelInstall bool    `json:",omitempty"`
	}

	// NotePower records what a BMC has answered. With a Step, it is the compare-and-set by which the
	// leader of Term moves the request on. The result is a *Machine, whose request has ended if the step
	// is no longer allowed.
	NotePower struct {
		MachineID string
		Seq       uint64
		Term      uint64        `json:",omitempty"`
		Step      PowerStep     `json:",omitempty"`
		Reading   PowerReading  `json:",omitzero"`
		Problem   *PowerProblem `json:",omitempty"`
		Outcome   string        `json:",omitempty"` // for the timeline, with PowerDone
		Identity  *BMCIdentity  `json:",omitempty"` // if it is the first, or adds to the one that is kept
		Cut       CutReason     `json:",omitzero"`  // for the timeline, with PowerCut
		Route     *BMCRoute     `json:",omitempty"` // if it is the first, or has changed

		BootEntries *NetbootEntries `json:",omitempty"` // with PowerStart
		// Unwatched says that no node would have noticed a power cut since the last reading. It needs LevelDefaults.
		Unwatched bool `json:",omitempty"`
		// Versions is set if they have changed. It needs LevelHistory.
		Versions *FirmwareVersions `json:",omitempty"`
	}

	// OpenConsole records in the audit that a person has opened a machine's console.
	OpenConsole struct{ MachineID string }
)

var powerActions = []string{PowerOn, PowerOff, PowerCycle, PowerStatus, PowerIdentify, PowerIdentifyOff}

func (b AskPower) apply(s *State, c Command) (any, error) {
	m, err := s.machineForPower(b.MachineID)
	if err != nil {
		return nil, err
	}
	r := b.request(c)
	if err := s.checkPowerRequest(m, r, c.At); err != nil {
		return nil, err
	}
	if s.level >= LevelConsent && r.starts() {
		if err := b.settleApprovedErase(s, m, c); err != nil {
			return nil, err
		}
	}
	need := s.needOf(m)
	wantsNetboot := need.exists() || s.tasks[m.TaskID].IsErasing()
	if wantsNetboot && r.starts() && !r.Netboot {
		r.Netboot, r.NetbootOptional = true, true
	}
	if old := m.Power.Request; old.Switches() {
		switch {
		case r.Action == PowerStatus:
			return m, nil // the running request keeps the state current
		case old.isSwitching() && !r.Switches():
			return nil, refuse(Conflict, "machine %s has a power action in progress (%s); try again when it finishes", m.Name, old.Step)
		case old.isSwitching() && old.repeatedBy(r):
			return m, nil // a double click must not cycle twice
		}
	}
	if r.Switches() && need.exists() {
		m.Power.serve(need) // the person has taken over
	}
	if s.level >= LevelConsent {
		m.Power.handOver(r)
	}
	m.Power.setRequest(r)
	m.Power.Problem = nil
	s.recordPower(r, c, m, b.describe(s, m, r, c))
	s.putMachine(m, EventMachine)
	return m, nil
}

func (b AskPower) request(c Command) *PowerRequest {
	return &PowerRequest{Action: b.Action, Hard: b.Hard, Netboot: b.Netboot, ByAdmin: c.ActorRole.AtLeast(people.Admin),
		Step: PowerCheck, Expires: c.At.Add(powerRequestLife)}
}

// CheckPower says why a person's request would be refused, and changes nothing.
func (s *State) CheckPower(b AskPower, c Command) error {
	m, err := s.machineForPower(b.MachineID)
	if err != nil {
		return err
	}
	if err := s.CheckUse(m, c); err != nil {
		return err
	}
	if err := s.checkPowerRequest(m, b.request(c), c.At); err != nil {
		return err
	}
	return nil
}

func (r *PowerRequest) repeatedBy(again *PowerRequest) bool {
	same := r.Action == again.Action && r.Hard == again.Hard && r.Netboot == again.Netboot
	return same && r.byPerson() && !r.CutBarred
}

// barCut follows the protecting of a machine.
func (p *Power) barCut() {
	r := p.Request
	if r == nil || !r.cuts() || !r.byPerson() || r.ByAdmin {
		return
	}
	p.Request = new(*r)
	p.Request.CutBarred = true
}

// endBootRestart follows the protecting of a machine too. Its one-time boot may still power it on, but no longer
// shuts it down, even if the protection is removed again.
func (m *Machine) endBootRestart() {
	if m.NextBoot == nil || m.NextBoot.Power.allowed() != ChangeRestart {
		return
	}
	boot := *m.NextBoot
	boot.Restart = false
	boot.Power = &PowerConsent{Change: ChangePowerOn, At: boot.Power.At}
	m.NextBoot = &boot
	if r := m.Power.Request; r != nil && r.For == boot.ID && r.cuts() {
		m.Power.Request = new(*r)
		m.Power.Request.CutBarred = true
	}
}

// handOver keeps what a person's request inherits from the one before it.
func (p *Power) handOver(r *PowerRequest) {
	p.setProblemAside()
	switch {
	case r.Action == PowerOff:
		p.Shutdown = NoShutdown
	case r.starts() && p.Request.isStopping():
		p.Shutdown = ShutdownSent // it may still be on, but not for long
	}
}

// settleApprovedErase keeps a start from erasing disks that the person was not told about. It updates m.
func (b AskPower) settleApprovedErase(s *State, m *Machine, c Command) error {
	t := s.tasks[m.TaskID]
	approved := m.ApprovedErase(t, c.At)
	switch {
	case approved == nil:
		return nil
	case b.CancelInstall && m.NextBoot != nil:
		*m = *s.dropBoot(m, c, c.Actor, audit.Fact{Kind: "boot.cancelled", Args: audit.Args{"profile": m.NextBoot.Profile}})
		m.Power.endOutdated(s.needOf(m), c.At)
	case b.CancelInstall:
		s.cancel(t.clone(), plain.Who(c.Actor), c)
		m.Power.endOutdated(s.needOf(m), c.At)
	case b.Erases != nil && *b.Erases != approved.PlanHash:
		return refuse(Precondition, "an approved %s is pending for machine %s, so booting it erases %s; review the machine again, or cancel the %[1]s", workOf(approved.Plan), m.Name, disksText(approved.Plan))
	}
	return nil
}

// describe says what was asked, apart from what follows from it.
func (b AskPower) describe(s *State, m *Machine, r *PowerRequest, c Command) audit.Fact {
	netboot := b.Netboot || (r.Netboot && s.level < LevelConsent)
	var follows any
	if r.starts() {
		follows = s.whatStarts(m, r, c.At)
	}
	return audit.Fact{Kind: "power.asked", Args: audit.Args{"action": r.Action, "hard": r.Hard, "netboot": netboot, "follows": follows}}
}

// whatStarts returns a phrase for what waits for the machine that a request starts, or nil.
func (s *State) whatStarts(m *Machine, r *PowerRequest, at time.Time) any {
	t := s.tasks[m.TaskID]
	approved := m.ApprovedErase(t, at)
	switch {
	case approved != nil && t != nil && approved == &t.Consent:
		return audit.Phrase{Kind: "starts_task", Args: audit.Args{"task": t.ID, "erase": t.Spec.OnlyErases(), "disks": approved.Plan.DiskNames(), "plan": approved.PlanHash}}
	case approved != nil:
		return audit.Phrase{Kind: "starts_profile", Args: audit.Args{"profile": m.NextBoot.Profile, "disks": approved.Plan.DiskNames(), "plan": approved.PlanHash}}
	case r.NetbootOptional:
		return audit.Phrase{Kind: "starts_netboot"}
	}
	return nil
}

func (s *State) checkPowerRequest(m *Machine, r *PowerRequest, at time.Time) *Error {
	switch {
	case !slices.Contains(powerActions, r.Action):
		return invalid("action", "invalid power action %.20q; use status, on, off, cycle, identify or identify_off", r.Action)
	case r.Hard && !r.cuts():
		return invalid("hard", "the hard option applies only to the off and cycle actions")
	case r.Netboot && !r.starts():
		return invalid("netboot", "the netboot option applies only to the on and cycle actions")
	case m.BMC == "":
		return refuse(Conflict, "machine %s has no BMC; use its power button, or ask an admin to add the BMC: lpmos machine bmc %[1]s ADDRESS", m.Name)
	case !m.HasBMC() && r.Action != PowerOn:
		return refuse(Conflict, "machine %s uses Wake-on-LAN, which can only power it on", m.Name)
	case r.starts() && s.level < LevelEvidence && m.BMCJob.MayBeStaged():
		return m.checkNoRAIDJob()
	case r.starts() && s.level >= LevelEvidence && !s.Activities(m, at).Allow(ActionPowerOn):
		return s.Activities(m, at).refusal(ActionPowerOn)
	case r.cuts():
		return s.checkCut(m, r, at)
	}
	return nil
}

// checkCut says why a machine must not be switched off now.
func (s *State) checkCut(m *Machine, r *PowerRequest, at time.Time) *Error {
	if err := s.checkNotWriting(m, r, at); err != nil {
		return err
	}
	switch {
	case m.Protected && !r.ByAdmin:
		return refuse(Conflict, "machine %s is protected, so only an admin can power it off or cycle it", m.Name)
	case r.CutBarred:
		return refuse(Conflict, "machine %s was protected after that was asked for; power it off or cycle it again, if that is still wanted", m.Name)
	}
	return nil
}

func (s *State) checkNotWriting(m *Machine, r *PowerRequest, at time.Time) *Error {
	if s.level < LevelEvidence {
		return s.checkNotWritingAtLevel11(m, r, at)
	}
	activities := s.Activities(m, at)
	if r.Netboot { // the agent resumes the erase
		activities = activities.Without(ActivityErasing)
	}
	return activities.refusal(ActionPowerOff)
}

// checkPowerStays is the other half of checkCut: nothing starts on a machine that is being switched off.
func (m *Machine) checkPowerStays() error {
	if m.Power.Request.isStopping() {
		return refuse(Conflict, "machine %s is being powered off; the operation will continue at its next network boot", m.Name)
	}
	return nil
}

func (b OpenConsole) apply(s *State, c Command) (any, error) {
	m, err := s.machineForPower(b.MachineID)
	if err == nil {
		s.recordMachine(c, m, audit.Fact{Kind: "bmc.console_opened"})
	}
	return nil, err
}
