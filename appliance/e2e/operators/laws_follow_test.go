package operators

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// followerApproval is what a person has allowed through --follow.
type followerApproval struct {
	consent     *consent
	isConfirmed bool
}

// judgeAttempt is called when the command sends an approval.
func (f *follower) judgeAttempt(h *host, machineID string) {
	switch {
	case f.taken[machineID]:
		f.fail("law 24: --follow takes %s a second time", h.name)
	case len(f.taken) >= f.limit:
		f.fail("law 24: --follow %d takes %s as one more", f.limit, h.name)
	case time.Now().After(f.end):
		f.fail("law 24: --follow takes %s after %s", h.name, f.end.Format(clock))
	}
}

// judgeTaken is called when the node has accepted an approval. before is the machine's page just before that.
func (f *follower) judgeTaken(h *host, before types.Machine, task string) {
	switch {
	case before.Installed != nil:
		f.fail("law 24: --follow takes the installed server %s", h.name)
	case before.BootsBy == "disk" || before.Pool != nil:
		f.fail("law 24: --follow takes %s, which is adopted or in a pool", h.name)
	case before.Phase != types.PhaseDiscovered && before.Phase != types.PhaseErased:
		f.fail("law 24: --follow takes %s, which is %s", h.name, before.Phase)
	}
	f.taken[before.ID] = true
	if len(f.taken) == f.limit {
		f.count(followLimitMet)
	}
	if before.Phase == types.PhaseErased && f.planned.Image != "" {
		f.count(erasedThenTaken)
	}

	// The person has consented to the disks that were on the screen when they typed the name. Otherwise they have
	// consented only to blank disks, whatever the command has read. The first law holds the write to that.
	isConfirmed := f.confirmed != nil && f.confirmed.MachineID == before.ID && !isShownBlank(f.planned)
	disks := disksOfRow(f.planned)
	if isConfirmed {
		disks = disksOfRow(*f.confirmed)
		f.confirmed = nil
	} else {
		for i := range disks {
			disks[i].Contents = wire.Contents{}
		}
	}
	if !isConfirmed && f.displayed != nil && f.displayed.MachineID != before.ID {
		f.count(takenBesidePrompt)
	}
	s := f.review(f.by, before.ID, nil, disks, image)
	s.resets = resets(f.planned.FastBootText)
	h.allow(s.consent(f.by, task, false))
	f.approvals[task] = followerApproval{consent: h.consents[len(h.consents)-1], isConfirmed: isConfirmed}
}

// judgeRequestedBoot is called when a machine that would have booted its disk is sent to the agent.
func (a *afternoon) judgeRequestedBoot(h *host) {
	isRecent := func(f *follower) bool { return f.isRunning || time.Since(f.endedAt) < fleet.AgentRequestLife }
	switch m := h.record(); {
	case !slices.ContainsFunc(a.followers, isRecent):
		a.fail("law 24: %s is kept from its disk although no command follows", h.name)
	case m.Installed != nil || m.Protected || m.BootsBy == "disk" || m.Pool != nil:
		a.fail("law 24: --follow keeps %s, which is in use, from its disk", h.name)
	}
	a.count(usedPCRequested)
}

func isShownBlank(row types.ReviewRow) bool {
	return !slices.ContainsFunc(row.DiskContents, func(d types.DiskContents) bool { return d.Role != types.RoleBlank })
}

// judgeFollowedWrite is called before a task changes the first byte of a disk.
func (a *afternoon) judgeFollowedWrite(h *host, t *fleet.Task) {
	approval, isFollowed := a.approvals[t.ID]
	isLaterReview := func(c *consent) bool { return c.subject == t.ID && c != approval.consent }
	if !isFollowed || t.IsErasing() || slices.ContainsFunc(h.consents, isLaterReview) {
		return
	}
	if approval.isConfirmed {
		a.count(confirmedWritten)
		return
	}
	for _, d := range h.disks {
		if !d.read().Blank() {
			a.fail("law 25: --follow writes to %s, which has %s, and nobody has confirmed that", h.name, d)
		}
	}
	a.count(blankWritten)
}
