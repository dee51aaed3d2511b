package operators

import (
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Invariants 12 and 31 in the mixed sequences. Anything may happen to a member here, so only those count whose state
// LPMOS can know: it has installed them with an image, and it probes them.

const rolloutShutdown milestone = "a rollout shut a running server down"

const (
	sampleTime = 5 * time.Second
	// steadyTime is how long a server has to run until LPMOS cannot take it for down any more.
	steadyTime = detectionTime
)

// rolloutWatch is what has really happened to the servers of all rollouts.
type rolloutWatch struct {
	rollouts       map[string]*watchedRollout // by batch ID
	servedAt       map[*host]time.Time
	downAt         map[*host]time.Time
	stoppedInBoot  map[*host]int // the boot in which its BMC was last told to stop it
	hasFailingText map[*host]bool
	spareOf        map[string]*host // by the ID of the machine that it has replaced
}

type watchedRollout struct {
	batch     types.Batch // as it was created
	atATime   int
	counted   []*host   // the members that served when it was created
	inherited []*host   // written by the rollout that this one corrects, and not up since
	stoppedAt time.Time // zero unless it is stopped
}

func (m *mix) watchRollouts() {
	m.rolloutWatch = rolloutWatch{rollouts: map[string]*watchedRollout{}, servedAt: map[*host]time.Time{}, downAt: map[*host]time.Time{},
		stoppedInBoot: map[*host]int{}, hasFailingText: map[*host]bool{}, spareOf: map[string]*host{}}
	m.rolloutTasks = map[string]bool{}
	m.beforeShutdown = m.judgeRolloutShutdown
	m.beforeWrite = func(h *host, t *fleet.Task) {
		m.hasFailingText[h] = strings.Contains(t.Spec.UserData, failingCommand)
	}
	m.after(m.between(time.Second, sampleTime), m.sample)
}

func (m *mix) watchRollout(b types.Batch, atATime int) *watchedRollout {
	r := &watchedRollout{batch: b, atATime: atATime}
	for _, item := range b.Machines {
		if item.TaskID == "" {
			continue
		}
		m.rolloutTasks[item.TaskID] = true
		h := m.hostOf[item.MachineID]
		if h.serves() && h.isProbed() {
			r.counted = append(r.counted, h)
		}
	}
	m.rollouts[b.ID] = r
	return r
}

// isProbed reports whether LPMOS knows the machine's latest install, and the address at which that answers.
func (h *host) isProbed() bool {
	v := h.record()
	knowsInstall := h.firstBoot != nil && v.Installed != nil && v.Installed.TaskID == h.firstBoot.task
	return knowsInstall && v.CurrentAddress == h.reportedAddress()
}

// mayServe is more generous than serves, since an erase of a data disk leaves the OS intact.
func (h *host) mayServe() bool { return h.stage == inSystem && !h.lacksItsService() }

// sample repeats itself until the sequence ends.
func (m *mix) sample() {
	m.after(sampleTime, m.sample)
	for _, h := range m.hosts {
		if h.mayServe() {
			m.servedAt[h] = time.Now()
		} else {
			m.downAt[h] = time.Now()
		}
	}
	for id, r := range m.rollouts {
		r.inherited = slices.DeleteFunc(r.inherited, (*host).mayServe)
		isStopped := false
		m.leader().View(func(s *fleet.State) {
			b := s.Batch(id)
			isStopped = b != nil && b.Roll.Paused && b.Roll.Stop != nil
		})
		if !isStopped {
			r.stoppedAt = time.Time{}
		} else if r.stoppedAt.IsZero() {
			r.stoppedAt = time.Now()
		}
	}
}

func (m *mix) judgeRolloutShutdown(h *host) {
	isRepeated := m.stoppedInBoot[h] == h.boot
	m.stoppedInBoot[h] = h.boot
	b := h.shuttingRollout()
	if b == nil || isRepeated || !h.serves() {
		return
	}
	r := m.rollouts[b.ID]
	if r == nil || !slices.Contains(r.counted, h) {
		return
	}
	place := slices.IndexFunc(b.Items, func(item fleet.BatchItem) bool { return m.hostOf[item.MachineID] == h })
	if place < 0 || b.Roll.Turns[place].Since.Sub(m.downAt[h]) < steadyTime {
		return
	}
	m.count(rolloutShutdown)
	m.judgeStop(r, b, place)
	m.judgeLimit(r, b, place)
}

// judgeStop is called when the member at that place is shut down.
func (m *mix) judgeStop(r *watchedRollout, b *fleet.Batch, place int) {
	item := b.Items[place]
	h := m.hostOf[item.MachineID]
	if r.stoppedAt.IsZero() || b.Roll.Stop == nil || b.Roll.Stop.Place == place {
		return
	}
	wasAskedSince := slices.ContainsFunc(h.consents, func(c *consent) bool {
		return c.subject == item.TaskID && c.at.After(r.stoppedAt.Add(-sampleTime))
	})
	// A shutdown that is in the log before the stop may reach the BMC late.
	mayBeDelayed := time.Since(later(h.brokeAt, m.leader().electedAt)) < cycleTime
	if !wasAskedSince && !mayBeDelayed && time.Since(r.stoppedAt) > 2*time.Second {
		m.fail("invariant 31: %s is shut down, although its rollout stopped at %s", h.name, r.stoppedAt.Format(clock))
	}
}

// judgeLimit is called when the member at that place is shut down.
func (m *mix) judgeLimit(r *watchedRollout, b *fleet.Batch, place int) {
	lastProbe := b.Roll.Turns[place].Since.Add(-probeToShutdown - sampleTime)
	var down, removed, inherited []string
	for i, item := range b.Items {
		h := m.hostOf[item.MachineID]
		turn := b.Roll.Turns[i]
		spare := m.spareOf[item.MachineID]
		isInTurn := turn.Stage == fleet.TurnDown
		switch {
		case i == place:
			down = append(down, h.name)
		case turn.Skipped, h.mayServe():
		case !isInTurn && !slices.Contains(r.counted, h):
		case !isInTurn && m.servedAt[h].After(lastProbe):
		case spare != nil && spare.firstBoot != nil && spare.mayServe():
		case h.record().ID != item.MachineID:
			removed = append(removed, h.name)
		case isInTurn || h.isProbed():
			down = append(down, h.name)
		}
	}
	for _, h := range r.inherited {
		if !h.mayServe() && h.record().ID != "" {
			inherited = append(inherited, h.name)
		}
	}
	const exceeded = "law 12: %v are down together, with --at-a-time %d"
	switch {
	case len(down) > r.atATime:
		m.fail(exceeded, down, r.atATime)
	case len(down)+len(removed) > r.atATime:
		m.fail(exceeded, slices.Concat(down, removed), r.atATime)
	case len(down)+len(inherited) > r.atATime:
		m.fail(exceeded, slices.Concat(down, inherited), r.atATime)
	}
}

// judgeCorrection is called when a cancelled rollout has been repeated as advised.
func (m *mix) judgeCorrection(cancelled types.Batch, next *watchedRollout) {
	for _, item := range cancelled.Machines {
		h := m.hostOf[item.MachineID]
		isSelected := slices.ContainsFunc(next.batch.Machines, func(other types.BatchItem) bool { return other.MachineID == item.MachineID })
		wasWritten := h.firstBoot != nil && h.firstBoot.task == item.TaskID
		if isSelected || !wasWritten || h.mayServe() {
			continue
		}
		// Somebody may have given the machine other work, or taken it out of the rollout's hands.
		v := h.record()
		if v.TaskID != item.TaskID || !slices.Contains(v.Actions, "install") {
			continue
		}
		if !h.firstBoot.ended {
			next.inherited = append(next.inherited, h)
		}
		if m.hasFailingText[h] && !h.firstBoot.accepted {
			m.fail("invariant 31: %s got the failing user data, but the advised rollout leaves it out", h.name)
		}
	}
}
