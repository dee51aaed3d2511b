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
	leftOut   bool
	// restartedFor is the approved digest when the rollout last shut it down or powered it on.
	// That build is installed even if a retry is needed.
	restartedFor string
	// inSecond says that people have put it into another batch.
	inSecond bool
	// shutDownIn and shutDownAt are the boot and the time of the last request to its BMC to stop it.
	shutDownIn int
	shutDownAt time.Time
	// failedAt is when it last stopped serving by itself.
	failedAt time.Time
}

// serves goes by the hardware alone, whatever LPMOS has seen of it.
func (h *host) serves() bool {
	return h.stage == inSystem && !h.halfWritten && !h.lacksItsService() // not with an old OS on another disk
}

// shuttingRollout returns the rollout for which the machine is shut down, or nil if a person has asked for that.
func (h *host) shuttingRollout() (b *fleet.Batch) {
	h.leader().View(func(s *fleet.State) {
		m := s.MachineByMAC(h.mac)
		if m == nil || m.NextBoot != nil || s.OpenTask(m) == nil {
			return
		}
		if r := m.Power.Request; r != nil && r.For != "" {
			b = s.Batch(s.OpenTask(m).BatchID)
		}
	})
	if b == nil || b.Roll == nil {
		return nil
	}
	return b
}

// noteMemberStart covers a member that is already off at its turn, and so gets no shutdown.
func (h *host) noteMemberStart() {
	m := h.member
	if m != nil && m.approved == m.rollout.digest && h.shuttingRollout() != nil {
		m.restartedFor = m.approved
	}
}

// judgeMemberShutdown is judgeShutdown in a rollout.
func (h *host) judgeMemberShutdown() {
	m, r := h.member, h.member.rollout
	b := h.shuttingRollout()
	isForcedAfterRequest := m.shutDownIn == h.boot && time.Since(m.shutDownAt) < 10*time.Minute
	m.shutDownIn, m.shutDownAt = h.boot, time.Now()
	if b == nil || isForcedAfterRequest || !h.serves() {
		return
	}
	isRetry := m.approved != "" && m.approved == m.restartedFor
	if m.approved != r.digest && !isRetry {
		h.fail("law 11: %s is shut down, and has no approval for the current image", h.name)
	}
	m.restartedFor = m.approved
	m.takenDown, m.disturbed = true, false
	if b.ID != r.batch.ID && (m.skipped || r.isOver()) {
		return
	}
	if r.hasHiddenFaults && time.Since(h.systemAsked) < probeToShutdown { // it was down when it was probed
		return
	}
	down := []string{h.name}
	for _, other := range h.hosts {
		isExempt := other.member.skipped || (other.member.leftOut && other.record().OutOfService != "")
		isAfterProbe := time.Since(other.member.failedAt) < probeToShutdown
		if !isExempt && !isAfterProbe && !other.serves() {
			down = append(down, other.name)
		}
	}
	if len(down) > r.atATime {
		h.leader().View(func(s *fleet.State) {
			for _, other := range h.hosts {
				m := s.MachineByMAC(other.mac)
				h.say("LPMOS knows of %s: power %q, unseen since %s, %+v", m.Name, m.Power.State, m.UnseenSince().Format(clock), m.Monitoring)
			}
		})
		h.fail("law 12 or 20: %v are down together, with --at-a-time %d", down, r.atATime)
	}
}

func (r *rollout) isOver() (over bool) {
	r.leader().View(func(s *fleet.State) { over = !s.Batch(r.batch.ID).FinishedAt.IsZero() })
	return over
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
