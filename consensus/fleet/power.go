package fleet

import (
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// WakeOnLAN, in place of a BMC's address, chooses Wake-on-LAN.
const WakeOnLAN = "wol"

// Power is what is known about a machine's BMC and power, and what is being done about it.
type Power struct {
	// Seq counts the changes that make the leader's work on this machine outdated.
	Seq uint64 `json:"seq,omitempty"`

	Password people.Secret `json:"password,omitempty"` // sealed
	// Accepted is an identity that differs from the machine's, and that an admin has accepted from its BMC.
	Accepted string `json:"accepted,omitempty"`

	PowerReading
	CheckedAt time.Time `json:"checked_at,omitzero"`
	Light     bool      `json:"light,omitempty"`
	// WasOff says that the machine was off when its BMC stopped reporting a state. It is false below LevelVerified.
	WasOff bool `json:"was_off,omitempty"`

	Request *PowerRequest `json:"request,omitempty"`
	Problem *PowerProblem `json:"problem,omitempty"`
	// Served is the last need that was acted on, so that none restarts the machine twice.
	Served NeedKey   `json:"served,omitzero"`
	Logs   []LogLine `json:"logs,omitempty"`

	// Earlier is a failed start that still needs a person, though the BMC has been tried again since.
	Earlier  *PowerProblem `json:"earlier,omitempty"`
	Shutdown Shutdown      `json:"shutdown,omitempty"`
	// DoubtUntil is how long after a restore a running system may still be on its way down.
	DoubtUntil time.Time `json:"doubt_until,omitzero"`

	// Identity is what the BMC said about its machine at the first contact. It is kept as Pin is.
	Identity *BMCIdentity `json:"identity,omitempty"`
	// Trusted says that an admin has seen Identity, and vouches for it where no id can.
	Trusted bool `json:"trusted,omitempty"`

	// StartedFor is the PowerRequest.For of the request that last powered it on. It is empty below LevelVerified.
	StartedFor string `json:"started_for,omitempty"`

	// StoppedAt is when LPMOS was last shutting it down or forcing it off. It is zero below LevelEvidence.
	StoppedAt time.Time `json:"stopped_at,omitzero"`

	// Route says from where the BMC has answered. It is nil below LevelHosts.
	Route *BMCRoute `json:"route,omitempty"`

	// Versions is empty below LevelHistory.
	Versions FirmwareVersions `json:"versions,omitzero"`
}

// FirmwareVersions are the versions that a Redfish BMC last reported.
type FirmwareVersions struct {
	BIOS string `json:"bios,omitempty"`
	BMC  string `json:"bmc,omitempty"`
}

// PowerReading is what a BMC has answered.
type PowerReading struct {
	State    string `json:"state,omitempty"` // PowerOn, PowerOff, or empty if unknown
	Protocol string `json:"protocol,omitempty"`
	Pin      string `json:"pin,omitempty"` // of its certificate
	// Verified says that the BMC has been shown to be this machine's; see WeighBMC.
	Verified bool `json:"verified,omitempty"`
	// Critical says that the BMC calls the machine's health so.
	Critical bool `json:"critical,omitempty"`
}

// The actions of a request. The first two are also states.
const (
	PowerOn          = "on"
	PowerOff         = "off"
	PowerCycle       = "cycle"
	PowerStatus      = "status"
	PowerIdentify    = "identify"
	PowerIdentifyOff = "identify_off"
)

// PowerStep is how far a request has come. Steps only go forward, and each is in the log before the
// BMC is told. A new leader may repeat the current one, which does no harm.
type PowerStep int

// The steps. Their numbers are stored.
const (
	PowerCheck PowerStep = iota + 1
	PowerShutDown
	PowerCut
	PowerQueue // it is off: set the network boot and wait for its turn
	PowerStart
	PowerNetboot
	PowerDone
)

// powerStepNames are the steps as the audit stores them.
var powerStepNames = map[PowerStep]string{
	PowerCheck: "check", PowerShutDown: "shut_down", PowerCut: "cut", PowerQueue: "queue",
	PowerStart: "start", PowerNetboot: "netboot", PowerDone: "done",
}

// String says what is happening during the step.
func (s PowerStep) String() string {
	switch s {
	case PowerCheck:
		return "checking its power"
	case PowerShutDown:
		return "shutting down"
	case PowerCut:
		return "cutting the power"
	case PowerQueue:
		return "preparing to power on"
	case PowerStart:
		return "powering on"
	case PowerNetboot:
		return "waiting for the network boot"
	}
	return "done"
}

// PowerRequest is something that the leader is to do with a machine's power.
type PowerRequest struct {
	Action  string `json:"action"`
	Hard    bool   `json:"hard,omitempty"`
	Netboot bool   `json:"netboot,omitempty"`
	// NetbootOptional powers on even if the BMC does not take the network boot: the boot order may bring it.
	NetbootOptional bool `json:"anyway,omitempty"`
	// AgentLeft says that the agent was just told to restart, so that there is no system to protect.
	AgentLeft bool   `json:"agent_left,omitempty"`
	ByAdmin   bool   `json:"by_admin,omitempty"`
	For       string `json:"for,omitempty"` // the task or one-time boot; empty if a person asked directly

	Step      PowerStep `json:"step"`
	StartedAt time.Time `json:"started_at,omitzero"` // when it reached PowerStart
	Expires   time.Time `json:"expires"`
	// SwitchedAt is when the latest step that tells the BMC to switch was logged. It is zero below LevelHosts.
	SwitchedAt time.Time `json:"switched_at,omitzero"`

	// BringsBack says that it undoes the shutdown for a restart that was called off.
	BringsBack bool `json:"brings_back,omitempty"`
	// Queued says that the machine keeps running until it is nearly its turn.
	Queued bool `json:"queued,omitempty"`
	// OnTrust says that the restart was allowed before the BMC had answered, so that nobody was told
	// if it cannot be verified.
	OnTrust bool `json:"on_trust,omitempty"`
	// AfterFastBoot says that it restarts a machine that has been silent since its fast boot.
	AfterFastBoot bool `json:"after_fast_boot,omitempty"`
	// ForJob says that it applies the settings of a BIOSJob.
	ForJob bool `json:"for_job,omitempty"`
	// StuckSince is set if it reboots a machine whose bootloader has failed: when that was downloaded.
	StuckSince time.Time `json:"stuck_since,omitzero"`
	// CutBarred says that the machine has been protected since a person asked. The request may finish what the
	// system does by itself, but cuts no power, even if the protection is removed again.
	CutBarred bool `json:"cut_barred,omitempty"`
	// BootEntries is nil if the BMC lists none, and below LevelObserved.
	BootEntries *NetbootEntries `json:"boot_entries,omitempty"`
}

// NetbootEntries are the firmware's network boot entries, as the BMC listed them before a power-on.
type NetbootEntries struct {
	Names []string `json:"names,omitempty"`
}

// Doing says what is happening.
func (r *PowerRequest) Doing() string {
	if r.Queued && r.Step == PowerCheck {
		return "running until its turn to reboot"
	}
	return DisplayText(r.Step.String())
}

func (r *PowerRequest) byPerson() bool {
	return r.For == "" && !r.BringsBack && !r.AfterFastBoot && !r.ForJob
}

// cuts reports whether it takes the power from a machine that is running.
func (r *PowerRequest) cuts() bool { return r.Action == PowerOff || r.Action == PowerCycle }

// starts reports whether the machine is to run afterwards.
func (r *PowerRequest) starts() bool { return r.Action == PowerOn || r.Action == PowerCycle }

// isStopping reports whether there is a request, and the BMC may have been told to switch the machine off.
func (r *PowerRequest) isStopping() bool {
	return r != nil && (r.Step == PowerShutDown || r.Step == PowerCut)
}

// isSwitching reports whether there is a request that is not yet done with the BMC.
func (r *PowerRequest) isSwitching() bool { return r.Switches() && r.Step < PowerNetboot }

// Switches reports whether there is a request that may change the power.
func (r *PowerRequest) Switches() bool {
	return r != nil && (r.cuts() || r.starts())
}

func (p *Power) log(at time.Time, text string) {
	kept := p.Logs[max(0, len(p.Logs)+1-maxPowerLines):]
	p.Logs = append(slices.Clip(kept), LogLine{At: at, Text: plain.Cut(text)})
}

// NetbootBegun is the outcome of a request whose machine has asked to boot from the network.
const NetbootBegun = "the network boot has begun"

// AwaitsNetboot reports whether the machine has been started, and has yet to boot from the network.
func (p Power) AwaitsNetboot() bool { return p.Request != nil && p.Request.Step == PowerNetboot }

// Netbooting reports whether the last request ended with NetbootBegun. It is for views only.
func (p Power) Netbooting() bool {
	return len(p.Logs) > 0 && p.Logs[len(p.Logs)-1].Text == NetbootBegun
}

// setRequest replaces or ends the request, and so stops the leader's work on the old one.
func (p *Power) setRequest(r *PowerRequest) {
	p.Request = r
	p.Seq++
}

// HasBMC reports whether an admin has given the machine a BMC's address.
func (m *Machine) HasBMC() bool { return m.BMC != "" && !strings.EqualFold(m.BMC, WakeOnLAN) }

// IsOff reports whether the machine is known to be off.
func (m *Machine) IsOff() bool { return m.Power.State == PowerOff }

// SwitchedMachines returns the machines that have a BMC or Wake-on-LAN.
func (s *State) SwitchedMachines() []*Machine { return s.lookUp(keySwitched, "") }

// machineForPower returns a copy of the machine for a command to change.
func (s *State) machineForPower(id string) (*Machine, error) {
	if s.level < LevelRacks {
		return nil, errUpgrading()
	}
	if s.machines[id] == nil {
		return nil, refuse(NotFound, "machine %s not found", id)
	}
	m := *s.machines[id]
	return &m, nil
}

// recordPower adds a fact about a request to the machine's timeline and, unless it only reads the power,
// to the audit.
func (s *State) recordPower(r *PowerRequest, c Command, m *Machine, f audit.Fact) {
	m.Power.log(c.At, s.word(f.With("by", c.Actor)))
	if r.Action == PowerStatus && s.level >= LevelConsent {
		return
	}
	s.recordMachine(c, m, f)
}
