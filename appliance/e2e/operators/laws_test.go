package operators

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// The laws are judged from what people were shown and what the hardware was told. Nothing here reads
// the fleet's state. This file has the first two.

const (
	oneTimeBoot = "the one-time boot" // as the subject of a consent
	// requestLife is how long a consent lasts that approves no plan.
	requestLife = time.Hour
	// cycleTime is how long a cycle may take. LPMOS cannot tell that somebody has started a machine
	// between two readings of its power.
	cycleTime = 5 * time.Minute
)

// erasure is what a plan does to disks, as it was shown. Without an image, it only empties them.
type erasure struct {
	disks, image string
	identities   string // the disks without their contents
}

// diskWords describes one disk of an erasure. command is empty unless the disk stays empty.
func diskWords(serial string, c wire.Contents, command wire.EraseCommand) string {
	return fmt.Sprintf("[%s with %q %s]", serial, contentsWords(c), command)
}

func contentsWords(c wire.Contents) string {
	switch {
	case c.Marker != nil:
		return "the install of " + c.Marker.TaskID + addedPartitions(c)
	case len(c.Partitions) > 0:
		return cmp.Or(c.Partitions[0].Label, c.OS) + addedPartitions(c)
	case len(c.Signatures) > 0:
		return c.Signatures[0]
	}
	return c.Unreadable
}

func erasureOf(disks []wire.PlanDisk, image string) erasure {
	var e erasure
	for _, d := range disks {
		e.disks += diskWords(d.Serial, d.Contents, d.Command)
		e.identities += diskWords(d.Serial, wire.Contents{}, d.Command)
		if !d.Emptied {
			e.image = image
		}
	}
	return e
}

// consent is what one person was shown about one machine, and then asked for.
type consent struct {
	by        person
	subject   string // a task, oneTimeBoot, or empty for a power request
	at, until time.Time

	erases   erasure
	complete bool // as many people have approved the erasure as the policy demands

	anyContents bool
	life        time.Duration // of an approval for the next boot

	shutdown     bool
	askedRestart bool
	resets       bool      // a machine that is silent after its fast boot is restarted
	cutAt        time.Time // when it first cost the machine its power

	action       string // of a power request
	installShown bool   // the power request said that it starts an approved install
}

func (c *consent) lasts() bool { return c != nil && time.Now().Before(c.until) }

func (c *consent) allowsShutdown() bool {
	return c.lasts() && c.shutdown && (c.cutAt.IsZero() || time.Since(c.cutAt) < cycleTime)
}

// debt is a shutdown that nobody wanted to last.
type debt struct {
	since    time.Time
	restored bool // only the BMC can tell LPMOS of it
}

// ledger is what people have allowed for a machine, and what LPMOS owes it.
type ledger struct {
	consents  []*consent // to tasks and one-time boots
	request   *consent   // the power request that is being carried out
	startedBy *consent   // the power request that started the machine last
	owed      *debt
	stopping  *debt // becomes owed when the system has shut down

	// startAsked says that a person's request to start it is under way. That is repeated until the BMC confirms it.
	startAsked bool

	// cancelledAt is when a consent to a power change was last withdrawn.
	cancelledAt time.Time
	// resetShown says that the approval of the last install had that restart, and reset is the consent to it.
	resetShown bool
	reset      *consent

	// byIdentity has the disks that were approved with any contents, by task.
	byIdentity map[string]string

	// begun is an erase that has begun with consent. That lasts through restarts, until it is cancelled.
	begun string

	// restartEnded is a task whose approval was cancelled. Its restart has to be asked for again.
	restartEnded string
}

func (h *host) allow(c consent) {
	c.at, c.until = time.Now(), time.Now().Add(requestLife)
	if c.erases != (erasure{}) {
		c.until = c.at.Add(h.approvalLife)
		c.complete = !h.twoPeople || h.tenancy.covers(c) || slices.ContainsFunc(h.consents, func(first *consent) bool {
			return first.lasts() && first.erases == c.erases && first.by != c.by
		})
		c.shutdown = c.shutdown && c.complete
		if life := h.nextBootLife(c); c.complete && life > 0 {
			c.until = c.at.Add(life)
		}
	}
	if h.rolloutTasks[c.subject] {
		c.until = c.at.Add(rolloutLife)
	}
	if h.tenancy != nil && c.erases != (erasure{}) {
		h.tenancy.reviewed = append(h.tenancy.reviewed, c.subject)
	}
	h.noteAnyContents(c)
	if c.askedRestart {
		h.restartEnded = ""
	} else if c.subject == h.restartEnded {
		c.shutdown = false // a line in the review is not enough
	}
	h.consents, h.reset = append(h.consents, &c), nil
}

// nextBootLife is how long c lasts if it completes an approval for the next boot, and otherwise 0. A later approver
// is shown the time that the first has asked for, also after an expiry.
func (h *host) nextBootLife(c consent) time.Duration {
	for _, first := range h.consents {
		if first.subject == c.subject && first.life > 0 && !c.askedRestart {
			return max(first.life, h.approvalLife) // its first approval may have been withdrawn
		}
	}
	return c.life
}

func (h *host) allowRequest(c consent) {
	c.at, c.until = time.Now(), time.Now().Add(requestLife)
	h.request, h.reset, h.startAsked = &c, nil, starts(c.action)
	if c.action == "off" {
		h.owed, h.stopping = nil, nil
	}
}

// end ends the consents to a task or to the one-time boot.
func (h *host) end(subject string) {
	if subject == h.begun {
		h.begun = ""
	}
	if h.reset != nil && h.reset.subject == subject {
		h.reset = nil
	}
	h.consents = slices.DeleteFunc(h.consents, func(c *consent) bool { return c.subject == subject })
}

func (h *host) cancelled(subject string) {
	if h.inCycle() {
		h.count(cancelledInCycle)
	}
	if slices.ContainsFunc(h.consents, (*consent).allowsShutdown) {
		h.cancelledAt = time.Now()
	}
	h.end(subject)
}

// protected ends everything but an admin's own power request, which protection does not stop. A one-time boot
// that erases nothing may still start the machine.
func (h *host) protected(approvedTask string) {
	h.endInstalls(approvedTask)
	for _, c := range h.consents {
		c.shutdown = false
	}
	if h.request != nil && !h.request.by.isAdmin() {
		h.request.shutdown = false
	}
}

func (h *host) outOfService(approvedTask string) {
	if h.inCycle() {
		h.count(outOfServiceInCycle)
		h.cancelledAt = time.Now()
	}
	h.endInstalls(approvedTask)
}

func (h *host) endInstalls(approvedTask string) {
	h.reset, h.restartEnded = nil, cmp.Or(approvedTask, h.restartEnded)
	h.consents = slices.DeleteFunc(h.consents, func(c *consent) bool { return c.subject != oneTimeBoot || c.erases != erasure{} })
}

// forgotten hands a machine over to the person, if the list had told them that it needs one. A shutdown that a
// restore has taken from the log is forgiven too: only the BMC could tell of it, and that is forgotten as well.
func (h *host) forgotten(wasNamed bool) {
	h.consents, h.request, h.reset = nil, nil, nil
	d := cmp.Or(h.owed, h.stopping)
	if wasNamed || (d != nil && d.restored) {
		h.owed, h.stopping = nil, nil
	}
}

func (h *host) restored(b *backup) {
	h.consents, h.request, h.begun, h.restartEnded = nil, nil, "", b.approved[h]
	h.reset = nil
	h.owed, h.stopping = h.owed.afterRestore(h, b), h.stopping.afterRestore(h, b)
}

// afterRestore forgives what cannot be known: all that has happened since the backup to a machine that
// was off then, or whose BMC it does not have.
func (d *debt) afterRestore(h *host, b *backup) *debt {
	if d == nil || !b.hasBMC[h] || (b.knownOff[h] && d.since.After(b.at)) {
		return nil
	}
	return &debt{since: d.since, restored: true}
}

func (h *host) inCycle() bool { return h.owed != nil || h.stopping != nil }

func (w *world) anyInCycle() bool { return slices.ContainsFunc(w.hosts, (*host).inCycle) }

// judgeShutdown is called when the BMC is told to stop a machine that is on. The result is to be called
// when the machine has lost its power.
func (h *host) judgeShutdown() (lostPower func()) {
	if h.truth != nil {
		return func() {}
	}
	if h.member != nil {
		h.judgeMemberShutdown()
		return func() {}
	}
	if h.beforeShutdown != nil {
		h.beforeShutdown(h)
	}
	c := h.consentToShutdown()
	// The agent has restarted the machine for a one-time boot, and nothing runs on it yet.
	restarting := h.stage == inFirmware && time.Since(h.agent.left) < time.Minute
	if c == nil && !restarting && !h.wasOnItsWay() && !h.tenancy.allowsShutdown() {
		h.fail("law 1: %s is switched off while it is %s, and no consent to that lasts", h.name, h.stage)
	}
	h.count(shutDown)
	h.stopping = &debt{since: time.Now()}
	if h.request.lasts() && h.request.action == "off" {
		h.stopping = nil
	}
	return func() {
		h.owed, h.stopping = h.stopping, nil
		if c != nil && c.cutAt.IsZero() {
			c.cutAt = time.Now()
		}
	}
}

func (h *host) consentToShutdown() *consent {
	if h.request.allowsShutdown() {
		return h.request
	}
	for _, c := range h.consents {
		if c.allowsShutdown() {
			return c
		}
	}
	if h.allowsReset() {
		h.count(resetAfterHang)
		return h.reset
	}
	return nil
}

// wasOnItsWay excuses a request to the BMC that a cancel could no longer overtake.
func (h *host) wasOnItsWay() bool { return time.Since(h.cancelledAt) < time.Second }

// judgePowerOn is called when the BMC is told to start a machine, in which somebody may have their hands.
func (h *host) judgePowerOn() {
	if h.wasOnItsWay() {
		return
	}
	boots := slices.ContainsFunc(h.consents, func(c *consent) bool { return c.lasts() && c.subject == oneTimeBoot })
	if h.truth == nil && !boots && !h.startAsked && h.record().OutOfService != "" {
		h.fail("law 1: %s is powered on while it is out of service, and nobody has asked for that", h.name)
	}
}

// poweredOn is called when the BMC starts the machine. A cycle is over then, and its consent used up.
func (h *host) poweredOn() {
	h.count(poweredOn)
	if h.member != nil {
		h.member.switchedOff = false
	}
	h.owed, h.stopping, h.startedBy = nil, nil, nil
	if h.request.lasts() && h.request.action != "off" {
		h.startedBy, h.request = h.request, nil
	}
	h.reset = nil
	for _, c := range h.consents {
		if !c.cutAt.IsZero() {
			c.shutdown = false
		}
	}
}

// judgeWrite is called before the first byte of a disk is changed.
func (h *host) judgeWrite(write erasure) {
	var approval *consent
	for _, c := range h.consents {
		if c.lasts() && c.complete && c.erases == write {
			approval = c
		}
	}
	if approval == nil {
		approval = h.consentByIdentity(write)
	}
	h.consents, h.begun, h.resetShown = nil, "", approval != nil && approval.resets
	switch start := h.startedBy; {
	case approval == nil:
		h.fail("law 1: %s writes %+v, and no consent to that lasts", h.name, write)
	case start == nil || approval.at.After(start.at):
	case !start.installShown:
		h.fail("law 1: %s writes %+v because %s asked for power %s, who was not shown that", h.name, write, start.by.name, start.action)
	default:
		h.count(installedByPowerRequest)
	}
	if h.twoPeople {
		h.count(approvedByTwo)
	}
}

// judgeResume is called before an erase goes on in a new boot.
func (h *host) judgeResume(task string) {
	if task != h.begun {
		h.fail("law 1: %s goes on with the erase of task %s, and no consent to that lasts", h.name, task)
	}
	if h.agent.putAside {
		h.fail("law 1: %s goes on with the erase of task %s, although it is protected or out of service", h.name, task)
	}
	h.count(eraseResumed)
}

// judgeOff is called when things have settled.
func (w *world) judgeOff() {
	named := w.needingAPerson()
	for _, h := range w.hosts {
		if h.stage != off || h.owed == nil {
			continue
		}
		unknowable := h.owed.restored && h.fault != healthy
		if named[h] {
			w.count(namedWhileOff)
		} else if !unknowable {
			w.fail("law 2: LPMOS switched %s off at %s, and it is still off and not listed as needing a person", h.name, h.owed.since.Format(clock))
		}
	}
}
