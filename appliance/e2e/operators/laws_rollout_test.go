package operators

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// member is what people have decided about a machine of a rollout. It takes the place of the consents of law 1.
type member struct {
	rollout *rollout
	// approved is the digest of the image that a person has approved for it, or "" once that has been withdrawn.
	approved string
	// takenDown lasts from the rollout's shutdown until an OS runs again, and switchedOff from a person's.
	takenDown, switchedOff bool
	// disturbed says that a person has interfered since it was taken down.
	disturbed bool
	skipped   bool
	// restartedFor is the approved digest at its last shutdown. That build is installed even if a retry is needed.
	restartedFor string
	// inSecond says that people have put it into another rollout.
	inSecond bool
}

// isKnownDown leaves out a machine that a person has powered on again: LPMOS cannot see when its OS is up.
func (h *host) isKnownDown() bool {
	m := h.member
	isOff := h.stage == off && h.record().Power.State == "off"
	return !m.skipped && (isOff || (m.takenDown && !m.disturbed))
}

// judgeMemberShutdown is judgeShutdown in a rollout.
func (h *host) judgeMemberShutdown() {
	m, r := h.member, h.member.rollout
	isRepair := m.inSecond && (m.skipped || h.lacksItsService()) // that takes no more of the first rollout down
	serves := h.stage == inSystem && !h.halfWritten              // not with an old OS that the firmware has found on another disk
	if m.switchedOff || m.takenDown || isRepair || !serves {
		return
	}
	isRetry := m.approved != "" && m.approved == m.restartedFor
	if m.approved != r.digest && !isRetry {
		h.fail("law 11: %s is shut down, and has no approval for the current image", h.name)
	}
	m.restartedFor = m.approved
	down := []string{h.name}
	for _, other := range h.hosts {
		if other.isKnownDown() || (other != h && other.lacksItsService()) {
			down = append(down, other.name)
		}
	}
	if len(down) > r.atATime {
		h.fail("law 12 or 20: %v are down together, with --at-a-time %d", down, r.atATime)
	}
	m.takenDown, m.disturbed = true, false
}

// judgeArrival is called when a member's agent has reported.
func (h *host) judgeArrival(t *fleet.Task) {
	m := h.member
	if m.takenDown && !m.disturbed && t.Status == wire.StatusNeedsReview {
		h.fail("law 11: %s was shut down, and now waits for a person: %s", h.name, t.Review)
	}
}

// judgeMemberWrite is judgeWrite in a rollout.
func (h *host) judgeMemberWrite(t *fleet.Task) {
	if t.Plan.Image.Digest != h.member.approved {
		h.fail("law 11: %s installs an image that nobody has approved for it", h.name)
	}
	h.member.approved = ""
	if h.member.rollout.cutsPower && h.chance(20) {
		h.next(time.Second, 25*time.Second, func() {
			h.say("%s loses its power", h.name)
			h.count(memberDied)
			h.stop()
		})
	}
}

// judgeProgress leaves a rollout alone until its hardware is still. By then it has to be done, or visibly stopped.
func (r *rollout) judgeProgress() {
	began := time.Now()
	for r.refresh(); r.failure == "" && !r.isDone() && !r.isPaused(); r.refresh() {
		if min(time.Since(r.lastActivity), time.Since(began)) > stallTime {
			r.fail("law 13: nothing happens, and the rollout shows no stop: %s, %s", r.batch.State, r.batch.Text)
		}
		r.wait(time.Minute)
	}
}
