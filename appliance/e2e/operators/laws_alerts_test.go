package operators

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Invariants 21 to 23. They make allowance for what LPMOS cannot observe:
//
//   - An OS that has never reported, and any OS while there is no leader, no node has a link, or the node has just restarted.
//   - A fault of an OS whose NIC still answers ARP, and a rescue system that runs in place of the OS.
//   - A power-on while the BMC does not respond, and a power cycle between two readings of the BMC.
//   - Another host at an address that the server's own MAC has never confirmed.
//   - An OS that boots from its disk while a task waits for the machine's lost agent.

// The documented times.
const (
	detectionTime = 150 * time.Second // "about two minutes"
	readingTime   = time.Minute       // of a BMC that is in trouble
	bootGrace     = 10 * time.Minute
	reportTime    = 15 * time.Minute // for a network boot, a first boot or its user data
	webhookTime   = 30 * time.Second
	longestPause  = 10 * time.Minute // between the events of a problem that keeps spreading
	// noticeTime is how long an OS must run until a node is sure to have recorded its answer.
	noticeTime = 65 * time.Second
	// retryTime is how long a failure may be off the list while LPMOS tries the BMC again.
	retryTime  = 20 * time.Second
	checkEvery = 5 * time.Second
)

// judgeAlerts repeats itself until the sequence ends.
func (m *monitoring) judgeAlerts() {
	m.after(checkEvery, m.judgeAlerts)
	if !m.Leads() {
		m.disruptedAt = time.Now()
	}
	m.disruptedAt = later(m.disruptedAt, m.leader().electedAt)
	for _, h := range m.hosts {
		h.truth.note(h.stage)
	}
	m.readList()
	m.readEvents()
	for _, h := range m.hosts {
		m.judgeSilence(h)
		m.judgeWaits(h)
	}
	m.judgeDelivery()
}

func (m *monitoring) hostNamed(name string) *host {
	return m.hosts[slices.IndexFunc(m.hosts, func(h *host) bool { return h.name == name })]
}

func (m *monitoring) isListed(h *host, kinds ...types.ProblemKind) bool {
	return slices.ContainsFunc(kinds, func(kind types.ProblemKind) bool { return !m.listed[subject{kind, h}].IsZero() })
}

func (m *monitoring) readList() {
	before := m.listed
	m.listed = map[subject]time.Time{}
	groups, _ := m.problems()
	for _, group := range groups {
		for _, e := range group.Examples {
			if e.MachineID == "" {
				continue
			}
			s := subject{group.Kind, m.hostNamed(e.Name)}
			m.listed[s] = before[s]
			if before[s].IsZero() {
				m.say("the list gains %s for %s: %s", s.kind, e.Name, e.Text)
				m.listed[s] = time.Now()
				m.judgeAlarm(s)
			}
		}
	}
	for _, h := range m.hosts {
		s := subject{types.ProblemUnreachable, h}
		if since := before[s]; !since.IsZero() && m.listed[s].IsZero() {
			m.say("the list loses %s for %s", s.kind, h.name)
			// LPMOS records a power action before it contacts the BMC.
			m.after(20*time.Second, func() { m.judgeAllClear(s, since, "left the list") })
		}
		m.countOutage(h)
	}
}

func (m *monitoring) countOutage(h *host) {
	since := m.listed[subject{types.ProblemUnreachable, h}]
	for situation, applies := range map[milestone]bool{
		outageWhileOff: h.truth.seenOff, outageBehindReuse: h.truth.addressReused,
		outageWhilePolled: h.truth.polledAt.After(since), outageAcrossTerms: m.leader().electedAt.After(since),
	} {
		if applies && !since.IsZero() {
			m.count(situation)
		}
	}
	if m.isListed(h, types.ProblemPoweredOff) {
		m.count(powerOffNoticed)
	}
}

// readEvents is the receiver of a failures webhook.
func (m *monitoring) readEvents() {
	changes := m.received
	m.received = nil
	for _, c := range changes {
		m.say("the webhook gets %s: %s", c.Type, c.Text)
		if m.inRoutine {
			m.fail("invariant 23: routine work has sent %s: %s", c.Type, c.Text)
		}
		if c.Problem != nil {
			m.receiveProblem(c)
		}
	}
}

func (m *monitoring) receiveProblem(c *fleet.Change) {
	kind := types.ProblemKind(c.Problem.Kind)
	m.raisedAt[kind] = append(m.raisedAt[kind], time.Now())
	for _, h := range m.hosts {
		s := subject{kind, h}
		isNamed := c.Type == fleet.ProblemRaisedEvent && slices.Contains(c.Problem.Names, h.name)
		since, wasNamed := m.told[s]
		switch {
		case isNamed && !wasNamed:
			m.told[s] = time.Now()
			if listedAt := m.listed[s]; !listedAt.IsZero() {
				m.told[s] = listedAt
			}
		case !isNamed && wasNamed && c.Problem.Count <= len(c.Problem.Names):
			delete(m.told, s)
			m.judgeAllClear(s, since, "was reported as cleared")
		}
	}
}

// judgeSilence checks invariant 21 for the list.
func (m *monitoring) judgeSilence(h *host) {
	t := h.truth
	isAlive := t.serves(h.stage) || h.stage == inAgent || h.stage == writing
	if isAlive || !t.isWritten || t.outOfService || t.parked {
		return
	}
	watchedSince := later(m.disruptedAt, m.blindUntil())
	due := later(t.servedAt, later(watchedSince, t.serviceChangedAt)).Add(detectionTime)
	if h.firmwareAsked.After(t.servedAt) { // its first answer may have been taken for the OS
		due = due.Add(45 * time.Second)
	}
	if t.bmcTroubleAt.After(t.servedAt) {
		due = due.Add(readingTime)
	}
	leftAgentAt := t.agentAt
	wasLost := !m.told[subject{types.ProblemLost, h}].IsZero()
	if t.agentAt.After(t.servedAt) || wasLost { // the end of its task sends even a lost agent away
		leftAgentAt = later(t.agentAt, t.touchedAt)
	}
	for _, bootedAt := range []time.Time{t.bootedAt, leftAgentAt.Add(detectionTime)} {
		if t.servedAt.Before(later(bootedAt, later(t.servingSince, watchedSince)).Add(noticeTime)) {
			due = later(due, bootedAt.Add(bootGrace+webhookTime))
		}
	}
	if t.switchedAt.After(t.servedAt.Add(-noticeTime)) {
		due = later(due, t.switchedAt.Add(reportTime+detectionTime))
	}
	if h.firstBoot.reported == fleet.UserDataRunning {
		due = later(due, later(t.servedAt, watchedSince).Add(bootGrace+time.Minute))
	}
	if !t.hasReported {
		due = later(due, t.writtenAt.Add(reportTime+time.Minute))
	}
	// Once an agent has vanished, a failed power action is listed in place of the lost agent. Both are critical.
	var mayHideLostAgent bool
	m.View(func(s *fleet.State) {
		stored := s.MachineByMAC(h.mac)
		mayHideLostAgent = stored.RunsAgent() && stored.Power.Failed() != nil
	})
	if m.isListed(h, kindsThatExplain(h)...) || (mayHideLostAgent && m.isListed(h, types.ProblemFailed)) {
		t.explainedAt = time.Now()
	}
	if time.Now().After(due) && time.Since(t.explainedAt) > retryTime {
		m.fail("invariant 21: %s is %s and has not served since %s, but no problem says so", h.name, h.stage, t.servedAt.Format(clock))
	}
}

// kindsThatExplain leaves out the problems that a server would also have if it were serving.
func kindsThatExplain(h *host) []types.ProblemKind {
	t := h.truth
	kinds := []types.ProblemKind{types.ProblemUnreachable, types.ProblemLost}
	if t.seenOff {
		kinds = append(kinds, types.ProblemPoweredOff, types.ProblemBMC)
	}
	if !t.hasReported {
		kinds = append(kinds, types.ProblemStalled)
	}
	failedToStart := t.bmcTroubleAt.After(t.servedAt)
	// LPMOS has given up on a shutdown, and may not have seen a reboot since.
	stoppedLate := h.stage == off && (t.wasToldToStop || t.switchedAt.After(t.servingSince))
	if t.switchedAt.After(t.servedAt) || t.agentAt.After(t.servedAt) || failedToStart || stoppedLate {
		kinds = append(kinds, types.ProblemFailed, types.ProblemHeld)
	}
	return kinds
}

// judgeWaits checks invariant 21 for the servers that are alive, but wait for something that may never come.
func (m *monitoring) judgeWaits(h *host) {
	t := h.truth
	var task *fleet.Task
	m.View(func(s *fleet.State) { task = s.Task(s.MachineByMAC(h.mac).TaskID) })
	if task == nil || t.outOfService || !t.isWritten {
		return
	}
	if task.Open() && m.isListed(h, types.ProblemUnreachable) {
		m.count(outageInWorkflow)
	}
	waitsAgain := h.stage == inAgent && !h.agent.reported.IsZero() && task.Status == wire.StatusNeedsReview
	if waitsAgain && !m.isListed(h, types.ProblemApproval) {
		m.fail("invariant 21: %s waits in the agent for another approval, but no problem says so", h.name)
	}
	if h.stage != inSystem || h.firstBoot.reported != fleet.UserDataRunning || time.Since(h.firstBoot.reportedAt) < reportTime+checkEvery {
		return
	}
	m.count(slowUserDataListed)
	if !m.isListed(h, types.ProblemStalled) && time.Since(t.servingSince) > detectionTime && time.Since(m.disruptedAt) > detectionTime {
		m.fail("invariant 21: the user data of %s has been running for too long, but no problem says so", h.name)
	}
}

// judgeDelivery checks invariant 21 for the webhook.
func (m *monitoring) judgeDelivery() {
	for _, h := range m.hosts {
		for kind, delivered := range map[types.ProblemKind]milestone{types.ProblemUnreachable: outageReported, types.ProblemApproval: secondApprovalTold} {
			s := subject{kind, h}
			due := later(m.listed[s], m.disruptedAt).Add(webhookTime)
			if sent := m.raisedAt[kind]; len(sent) > 1 {
				due = later(due, sent[len(sent)-1].Add(longestPause+webhookTime))
			}
			switch {
			case m.listed[s].IsZero():
			case !m.told[s].IsZero():
				m.count(delivered)
			case time.Now().After(due):
				m.fail("invariant 21: %s has been listed as %s since %s, but the webhook was not told", h.name, kind, m.listed[s].Format(clock))
			}
		}
	}
}

// judgeAllClear checks invariant 22 for a problem that was listed at a time, and has now ended.
func (m *monitoring) judgeAllClear(s subject, listedAt time.Time, how string) {
	t := s.host.truth
	evidence := []time.Time{t.servedAt, t.touchedAt, t.switchedAt}
	switch s.kind {
	case types.ProblemUnreachable:
		evidence = []time.Time{t.servedAt, t.dealtAt}
		if !t.isWritten { // no OS is left to answer
			evidence = append(evidence, t.bootedAt)
		}
	case types.ProblemStalled:
		if t.seenOff && t.switchedAt.After(t.servedAt) { // the BMC has confirmed an ordered shutdown late
			evidence = append(evidence, t.readAt)
		}
	case types.ProblemBMC:
		evidence = []time.Time{t.readAt, t.serviceChangedAt}
	case types.ProblemLost, types.ProblemFailed, types.ProblemUnsettled:
		evidence = append(evidence, t.agentAt, s.host.firmwareAsked)
	}
	// What is recorded just after a problem has been listed may have happened a round of probes earlier.
	if !slices.ContainsFunc(evidence, listedAt.Add(-noticeTime).Before) {
		m.fail("invariant 22: problem %s of %s %s, but the fault lasts and nobody has dealt with it", s.kind, s.host.name, how)
	}
	if s.kind == types.ProblemUnreachable {
		m.count(outageCleared)
	}
}

// judgeAlarm checks invariant 23 for a problem that has just been listed.
func (m *monitoring) judgeAlarm(s subject) {
	h, t := s.host, s.host.truth
	staysOffAfterCut := h.stage == off && t.offAt.Equal(t.rackCutAt) && later(t.touchedAt, t.switchedAt).Before(t.rackCutAt)
	// Without its cable, the node sends nothing to a BMC, so a reboot fails although the BMC has seen no error.
	failedWithoutCable := h.record().Power.FailedAction != "" && !m.noCarrier.IsZero()
	switch {
	case s.kind == types.ProblemPoweredOff && staysOffAfterCut:
		m.fail("invariant 21: %s has stayed off after a power cut, but that is only a notice", h.name)
	case s.kind == types.ProblemBMC && t.bmcErrorAt.IsZero() && !failedWithoutCable:
		m.fail("invariant 23: the BMC of %s is listed, although it has never failed", h.name)
	case s.kind == types.ProblemUnreachable && time.Since(t.serviceChangedAt) > bootGrace && t.serves(h.stage) && time.Since(t.servingSince) > noticeTime:
		m.fail("invariant 23: %s is listed as not responding while it serves", h.name)
	}
	if s.kind != types.ProblemUnreachable || time.Since(m.disruptedAt) < bootGrace || time.Since(t.serviceChangedAt) < bootGrace {
		return
	}
	bmcWorks := time.Since(t.bmcTroubleAt) > reportTime && !t.passwordRefused && h.fault != silent && h.fault != refusesPassword
	switch {
	case !bmcWorks:
	case h.stage == off && time.Since(t.offAt) > 20*time.Second:
		m.fail("invariant 23: %s is listed as not responding, although its BMC confirms that it is off", h.name)
	case t.loopedAt.Equal(t.bootedAt): // the ten minutes began with an earlier boot
	case t.servedAt.Before(t.bootedAt) && time.Since(t.bootedAt) < bootGrace-checkEvery && time.Since(t.bootedAt) > 20*time.Second:
		m.fail("invariant 23: %s is listed as not responding within ten minutes of a boot", h.name)
	case h.firstBoot.reported == fleet.UserDataRunning && time.Since(t.servedAt) < bootGrace-time.Minute && time.Since(t.servingSince) > bootGrace:
		m.fail("invariant 23: %s is listed as not responding within ten minutes of silence in its user data", h.name)
	}
}
