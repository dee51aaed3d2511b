package operators

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"time"

	"github.com/lpmos/lpmos/appliance/presence"
	"github.com/lpmos/lpmos/appliance/webhook"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// never is later than any sequence.
var never = time.Date(3000, 1, 1, 0, 0, 0, 0, time.UTC)

// truth is what has really happened to a server. It comes from the simulated hardware, and from no view of LPMOS.
type truth struct {
	address                    netip.Addr
	post                       time.Duration // added to every boot
	hangsAtBoot, addressReused bool
	shuttingDown               bool // its OS has stopped its network
	isWritten, hasReported     bool // about the OS that LPMOS has installed
	outOfService               bool
	parked                     bool   // it is off on purpose, and LPMOS has had no sign of it since
	askedFor                   string // the last power action that a person has asked for
	seenOff                    bool   // at the last reading of the BMC
	wasToldToStop              bool   // by the last power action of LPMOS
	passwordRefused            bool
	servingSince, servedAt     time.Time
	writtenAt, agentAt, offAt  time.Time
	bootedAt                   time.Time // the last start of a boot that LPMOS could observe
	switchedAt                 time.Time // by LPMOS
	readAt, bmcTroubleAt       time.Time
	touchedAt, dealtAt         time.Time // by a person: in any way, and in a way that ends an outage
	polledAt, serviceChangedAt time.Time
	askedOffAt                 time.Time
	explainedAt                time.Time // by a problem in the list
	bmcErrorAt                 time.Time // unlike bmcTroubleAt, only by the BMC's own fault
	lossyUntil, probeLostAt    time.Time
	rackCutAt                  time.Time // when it last lost its power together with the nodes, while nobody worked on it
	loopedAt                   time.Time // the last bootedAt that nobody ordered, and that followed an unanswered boot
}

// The methods of truth do nothing outside the sequences with faults, where it is nil.

func (t *truth) dealtWith() {
	t.dealtAt = time.Now()
	t.touchedAt = time.Now()
}

func (t *truth) bootBegins() {
	if t != nil {
		t.bootedAt = time.Now()
	}
}

func (t *truth) installEnds() {
	if t != nil {
		t.isWritten, t.writtenAt = true, time.Now()
		t.bootBegins()
	}
}

func (t *truth) changesStage(from, to stage) {
	if t == nil {
		return
	}
	t.note(from)
	t.shuttingDown = false
	switch to {
	case off:
		t.offAt = time.Now()
	case inSystem, inProfile:
		t.servingSince, t.askedFor = time.Now(), ""
		t.addressReused = false
	case writing:
		t.isWritten, t.hasReported, t.addressReused = false, false, false
		t.dealtWith()
	}
}

// note records that the server is at this stage now.
func (t *truth) note(s stage) {
	switch {
	case t.serves(s):
		t.servedAt = time.Now()
		t.parked = t.parked && time.Since(t.servingSince) < noticeTime
	case s == inAgent || s == writing:
		t.agentAt = time.Now()
	}
}

// serves counts a rescue system too, because LPMOS cannot tell it from the OS.
func (t *truth) serves(s stage) bool { return (s == inSystem && !t.shuttingDown) || s == inProfile }

func (t *truth) readsPower(s stage, err error) {
	switch {
	case t == nil:
	case err != nil:
		t.bmcTroubleAt, t.bmcErrorAt = later(t.bmcTroubleAt, time.Now()), time.Now()
	default:
		t.readAt, t.passwordRefused = time.Now(), false
		if t.seenOff && s != off {
			t.parked = false
			mayBeUnanswered := t.servedAt.Before(later(t.bootedAt, t.servingSince).Add(noticeTime))
			if mayBeUnanswered && t.switchedAt.Before(t.offAt) {
				t.loopedAt = time.Now()
			}
			t.bootBegins()
		}
		t.seenOff = s == off
		t.noteOrderedOff()
	}
}

func (t *truth) noteOrderedOff() {
	if t.seenOff && (t.askedFor == "off" || t.outOfService) {
		t.parked = true
		t.dealtWith()
	}
}

// isSwitched is called when LPMOS sends a power action.
func (t *truth) isSwitched(on bool) {
	if t == nil {
		return
	}
	t.switchedAt, t.wasToldToStop = time.Now(), !on
	if on {
		t.askedFor, t.askedOffAt = "", time.Time{}
	} else if time.Since(t.askedOffAt) < 5*time.Minute { // a reboot in between has not ended the request
		t.askedFor = "off"
	}
}

// preparesNetboot is called when LPMOS sets a boot override. If the server was off at that time or at the last
// reading, it was shut down for work.
func (t *truth) preparesNetboot(s stage) {
	if t != nil && (s == off || t.seenOff) {
		t.switchedAt = time.Now()
		t.dealtWith()
	}
}

// address is empty outside the sequences with faults.
func (h *host) address() string {
	if h.truth == nil {
		return ""
	}
	return h.truth.address.String()
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// monitoring is the real detectors on a simulated LAN, and what they have told people.
type monitoring struct {
	*world
	observer
	inRoutine     bool
	stopDetectors context.CancelFunc
	disruptedAt   time.Time // when there was last no leader, or the detectors started again
	replies       map[netip.Addr][]string

	lastEvent uint64
	received  []*fleet.Change       // by the webhook, and not judged yet
	listed    map[subject]time.Time // since when
	told      map[subject]time.Time
	raisedAt  map[types.ProblemKind][]time.Time
}

// subject is one problem of one server.
type subject struct {
	kind types.ProblemKind
	host *host
}

func (w *world) startMonitoring() *monitoring {
	m := &monitoring{world: w, inRoutine: true, replies: map[netip.Addr][]string{}, listed: map[subject]time.Time{},
		told: map[subject]time.Time{}, raisedAt: map[types.ProblemKind][]time.Time{}}
	for i, h := range w.hosts {
		h.truth = &truth{address: netip.AddrFrom4([4]byte{10, 9, 0, byte(10 + i)}), isWritten: true, hasReported: true,
			servingSince: time.Now(), post: pick(w, []time.Duration{0, 2 * time.Minute, 5 * time.Minute})}
		w.must(anna, "PUT /machines/"+h.mac, types.MachineRecord{Address: new(h.truth.address.String())})
	}
	w.must(anna, "PUT /policy", types.PolicyRequest{ApprovalCap: 1000, ApprovalWindowMinutes: 10, SecondApprover: "never",
		ApprovalLifeMinutes: 30, PowerGapSeconds: new(1)})
	sealed, _ := m.senderOn("leader").Seal("http://chat.example")
	w.mustPropose(fleet.PutWebhook{Name: "chat", Host: "chat.example", Sealed: sealed, Events: []string{"failures"}})
	m.addPeer(pick(w, []peerKind{noPeer, oldPeer, currentPeer, currentPeer}))
	w.newRelay = m.relayOf
	m.stopDetectors = func() {}
	m.stopNode()
	m.startNode()
	m.judgeAlerts()
	return m
}

func (m *monitoring) startDetectors() {
	ctx, stop := context.WithCancel(m.ctx)
	m.stopDetectors, m.disruptedAt = stop, time.Now()
	witness, sender := m.witnessOn("leader"), m.senderOn("leader")
	systems := &presence.Watcher{Cluster: m, RollCall: m, ARP: m, Asked: m.asked, Quorum: m.Leads, Networks: servedNetworks,
		Witness: witness, HasAnswered: m.hasAnswered}
	outages := &presence.OutageWatcher{Cluster: m, Contact: m.contact.LastContact, Witness: witness, Asked: m.asked,
		ReadPower: func(ctx context.Context, machine *fleet.Machine) string {
			return m.controller.Load().Read(ctx, machine)
		}}
	reporter := &webhook.ProblemReporter{Cluster: m, List: m.problems, Now: time.Now, Log: slog.New(slog.DiscardHandler)}
	m.controllers.Go(func() { _ = systems.Run(ctx) })
	m.controllers.Go(func() { _ = outages.Run(ctx) })
	m.controllers.Go(func() { _ = reporter.Run(ctx) })
	m.controllers.Go(func() { _ = sender.Run(ctx) })
}

// restartDetectors is a restart of the only node.
func (m *monitoring) restartDetectors(*host) {
	m.say("the node restarts")
	m.stopNode()
	m.startNode()
}

func (m *monitoring) stopNode() {
	m.stopDetectors()
	old := m.leader()
	old.lost.Store(true)
	old.stop()
}

func (m *monitoring) startNode() {
	m.uncleanStart = time.Now()
	clear(m.replies)
	m.electFrom(m.snapshot())
	m.startDetectors()
}

// changeLeader keeps the detectors, as on a node that has been running for long.
func (m *monitoring) changeLeader(*host) { m.loseLeader() }

func (m *monitoring) Leads() bool               { return !m.leader().lost.Load() }
func (m *monitoring) Now() time.Time            { return time.Now() }
func (m *monitoring) View(f func(*fleet.State)) { m.leader().View(f) }

func (m *monitoring) Propose(ctx context.Context, body fleet.Body) (any, error) {
	return m.leader().Propose(ctx, body)
}

func (m *monitoring) Track([]string)            {}
func (m *monitoring) Hints(string) []netip.Addr { return nil }

func (m *monitoring) Ask(addr netip.Addr) bool {
	repliers, sent := m.probeFrom("leader", addr)
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(repliers) > 0 {
		m.replies[addr] = append(m.replies[addr], repliers...)
	}
	return sent
}

func (m *monitoring) hasAnswered(addr netip.Addr) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.replies[addr]) > 0
}

func (m *monitoring) Answers() map[netip.Addr]bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	answers := map[netip.Addr]bool{}
	for addr := range m.replies {
		answers[addr] = true
	}
	clear(m.replies)
	return answers
}

func (m *monitoring) Replies(mac string, addr netip.Addr) (count int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, sender := range m.replies[addr] {
		if sender == mac {
			count++
		}
	}
	return count
}

func (m *monitoring) Responders() map[netip.Addr][]string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.replies)
}
