package view

import (
	"cmp"
	"fmt"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Phases in the order of an install, the odd ones last.
var phases = []types.Phase{types.PhaseExpected, types.PhaseDiscovered, types.PhaseWaiting, types.PhaseQueued, types.PhaseErasing, types.PhaseInstalling, types.PhaseInstalled, types.PhaseErased, types.PhaseFailed, types.PhaseLost}

// Silence is how long an agent that should be talking may be quiet. It asks for
// its approval every 25 s and reports progress more often.
const Silence = 90 * time.Second

// TaskPhase returns a task's phase, given its latest progress, and a short description.
func TaskPhase(t *fleet.Task, p *wire.Progress) (types.Phase, string) {
	if t.Held != nil {
		return types.PhaseWaiting, heldText(t.Held)
	}
	if phase, text := erasePhase(t, p); text != "" {
		return phase, text
	}
	switch t.Status {
	case wire.StatusPending:
		return types.PhaseQueued, "waiting for the machine to netboot"
	case wire.StatusReady:
		if t.InAdvance {
			return types.PhaseQueued, "waiting for an updated disk inventory"
		}
		return types.PhaseQueued, "reboot the machine to start the " + t.Spec.Work()
	case wire.StatusBooting:
		return types.PhaseQueued, "netbooting"
	case wire.StatusPendingApproval:
		if t.Problem != "" {
			return types.PhaseWaiting, t.Problem
		}
		if w := t.FirstApproval; w != nil {
			return types.PhaseWaiting, "approved by " + w.By + "; waiting for a second approval"
		}
		if !t.ExpiredAt.IsZero() {
			return types.PhaseWaiting, "waiting for approval; the previous approval expired"
		}
		return types.PhaseWaiting, "waiting for approval"
	case wire.StatusNeedsReview:
		if t.Problem != "" {
			return types.PhaseWaiting, t.Problem
		}
		if w := t.FirstApproval; w != nil {
			return types.PhaseWaiting, "reviewed and approved by " + w.By + "; waiting for a second approval"
		}
		return types.PhaseWaiting, "needs review: " + fleet.DisplayText(t.Review)
	case wire.StatusApproved:
		if t.WaitsForTurn {
			return types.PhaseQueued, "approved, waiting for its turn"
		}
		if t.OverSSH {
			return types.PhaseQueued, "approved, starting the agent over SSH"
		}
		if t.InAdvance {
			return types.PhaseQueued, "approved, waiting for the machine to netboot"
		}
		if t.Spec.Profile != "" {
			return types.PhaseQueued, "will boot profile " + t.Spec.Profile + " once, " + fleet.BootOfTask(t).Waits()
		}
		return types.PhaseQueued, "approved, about to start"
	case wire.StatusInstalling:
		if t.InstallerRuns() {
			return types.PhaseInstalling, "installing with profile " + t.Spec.Profile + ", waiting for first boot"
		}
		phase, text := installing(p)
		return phase, text + othersText(p)
	case wire.StatusCompleted:
		return types.PhaseInstalled, InstalledText(t)
	case wire.StatusFailed:
		if t.Error != nil {
			return types.PhaseFailed, t.Error.Message
		}
		return types.PhaseFailed, "failed"
	case wire.StatusInterrupted:
		return types.PhaseFailed, "interrupted while writing the disk"
	case wire.StatusRejected:
		return types.PhaseDiscovered, "rejected" + ByWhom(t.Approval)
	case wire.StatusCancelled:
		return types.PhaseDiscovered, "cancelled"
	}
	return types.PhaseDiscovered, string(t.Status)
}

func displayHeld(h *fleet.Held) *fleet.Held {
	if h == nil {
		return nil
	}
	shown := *h
	shown.Reason = fleet.DisplayText(h.Reason)
	return &shown
}

func heldText(h *fleet.Held) string { return "on hold: " + fleet.DisplayText(h.Reason) }

func ByWhom(a *fleet.Approval) string {
	if a == nil || a.By == "" {
		return ""
	}
	return " by " + a.By
}

func installing(p *wire.Progress) (types.Phase, string) {
	if p == nil {
		return types.PhaseErasing, "about to erase"
	}
	percent := fmt.Sprintf(" %.0f %%", p.Percentage)
	queued := ""
	if place := p.Details.Queue; place > 0 {
		queued = fmt.Sprintf("queued at position %d", place)
	}
	switch p.Stage {
	case wire.StagePartitioning:
		return types.PhaseErasing, cmp.Or(queued, "erasing"+percent)
	case wire.StageDownloading:
		return types.PhaseInstalling, cmp.Or(queued, "downloading"+percent)
	case wire.StageInstalling:
		return types.PhaseInstalling, "verifying" + percent
	}
	return types.PhaseInstalling, "configuring" + percent
}

func InstalledText(t *fleet.Task) string {
	switch {
	case t.Spec.Profile != "" && t.CameUp != nil:
		return "installed by profile " + t.Spec.Profile + ", " + cameUpText(t.CameUp)
	case t.Spec.Profile != "":
		return "handed over to profile " + t.Spec.Profile + ", which does not report"
	case t.CameUp != nil:
		return cameUpText(t.CameUp)
	case t.FirstBoot != nil:
		return "OS started, user data is still running"
	case t.Silent:
		return "written; this OS does not report its first boot"
	}
	return "written, waiting for first boot"
}

func cameUpText(up *fleet.CameUp) string {
	text := "booted"
	if up.Hostname != "" {
		text += " as " + up.Hostname
	}
	return text
}

// bootPhase is the phase of a machine with a boot request.
func bootPhase(n *fleet.NextBoot) (types.Phase, string) {
	if n.Erases && n.Approval == nil {
		return types.PhaseWaiting, "profile " + n.Profile + ": " + n.Waits()
	}
	return types.PhaseQueued, "will boot profile " + n.Profile + " once, " + n.Waits()
}

// MachinePhase returns a machine's phase and its description.
func MachinePhase(m *fleet.Machine, t *fleet.Task, p *wire.Progress, v types.InstallVerdict) (types.Phase, string) {
	phase, text := workPhase(m, t, p, v)
	idle := phase == types.PhaseDiscovered || phase == types.PhaseInstalled || phase == types.PhaseErased
	switch {
	case phase == types.PhaseDiscovered && m.IsAdopted() && m.Protected:
		phase, text = types.PhaseExpected, "adopted: boots from local disk"
	case phase == types.PhaseDiscovered && m.IsAdopted(): // users take an adopted server for a protected one
		phase, text = types.PhaseExpected, "boots from local disk"
	case phase == types.PhaseDiscovered && m.Expected():
		phase, text = types.PhaseExpected, "waiting for first network boot"
	case phase == types.PhaseInstalled && !m.UnseenSince().IsZero():
		text = unseenText
	}
	if idle && m.OutOfService != "" {
		text = "out of service: " + m.OutOfService
	}
	phase, text = withFastBoot(m, phase, text)
	return withPower(m, t, phase, text)
}

// workPhase derives a machine's phase from its task or, failing that, from its disk.
func workPhase(m *fleet.Machine, t *fleet.Task, p *wire.Progress, v types.InstallVerdict) (types.Phase, string) {
	if runsFromMemory(m, t) {
		return types.PhaseInstalled, "boots profile " + m.EveryBoot.Profile + " every time"
	}
	if m.Held != nil {
		return types.PhaseWaiting, heldText(m.Held)
	}
	asked := m.NextBoot != nil && m.IDConflict == ""
	if t != nil && t.Spec.OnlyErases() && t.Status == wire.StatusCompleted {
		t = nil // it may have spared the system, so the machine itself tells
	}
	if t != nil && !asked && t.Status != wire.StatusRejected && t.Status != wire.StatusCancelled {
		if phase, text := TaskPhase(t, p); m.IDConflict == "" || phase == types.PhaseErasing || phase == types.PhaseInstalling {
			return phase, text
		}
	}
	switch b := m.LastBoot; {
	case m.IDConflict != "":
		return types.PhaseWaiting, fleet.DisplayText(m.IDConflict)
	case m.NextBoot != nil:
		return bootPhase(m.NextBoot)
	case b != nil && b.Erases && b.CameUp != nil:
		return types.PhaseInstalled, "installed by profile " + b.Profile + ", " + cameUpText(b.CameUp)
	case b != nil && b.Erases:
		return types.PhaseInstalling, "installing with profile " + b.Profile + ", waiting for first boot"
	case m.Unfinished && t != nil && t.Spec.OnlyErases() && !t.StartedAt.IsZero():
		return types.PhaseFailed, "erase stopped: " + leftText(t)
	case m.Unfinished && m.HalfErased:
		return types.PhaseFailed, "erase stopped: data may remain on the disks"
	case m.Unfinished:
		return types.PhaseFailed, "install stopped: the disk is not bootable"
	case m.Installed != nil:
		return types.PhaseInstalled, "running " + m.Installed.Image
	case m.Erased != nil && m.Erased.Partial:
		return types.PhaseDiscovered, withVerdict(erasedText(m), v)
	case m.Erased != nil:
		return types.PhaseErased, withVerdict(erasedText(m), v)
	case t != nil:
		phase, text := TaskPhase(t, p)
		return phase, withVerdict(text, v)
	}
	return types.PhaseDiscovered, idleText(m, v)
}

// Lost reports whether the machine's agent should be talking to us and has
// been silent for too long.
func (l Presenter) Lost(m *fleet.Machine, t *fleet.Task) bool {
	if t == nil || t.InAdvance || t.InstallerRuns() || m.Held != nil || m.IsOff() || m.Power.Failed() != nil || m.AgentDone && t.Status != wire.StatusInstalling {
		return false
	}
	switch t.Status {
	case wire.StatusPendingApproval, wire.StatusNeedsReview, wire.StatusApproved, wire.StatusInstalling:
		return l.Now.Sub(l.LastHeard(m)) > Silence
	}
	return false
}

// contact is when the machine's agent was last heard from.
func (l Presenter) contact(m *fleet.Machine) time.Time {
	at := m.ReportedAt
	if l.Contact != nil {
		if c := l.Contact(m.ID); c.After(at) {
			at = c
		}
	}
	return at
}

// LastHeard is the last contact, or this node's start if that is later: it cannot know of earlier
// contact.
func (l Presenter) LastHeard(m *fleet.Machine) time.Time {
	if c := l.contact(m); c.After(l.Started) {
		return c
	}
	return l.Started
}

// lostText counts in minutes so that the text need not be sent again every second.
func lostText(quiet time.Duration, t *fleet.Task) string {
	text := fmt.Sprintf("no response for %d min", int(quiet.Minutes()))
	if t.IsErasing() {
		text += " during the erase; erasing resumes at the next network boot"
	} else if t.Status == wire.StatusInstalling {
		text += " while writing the disk"
	}
	return text
}
