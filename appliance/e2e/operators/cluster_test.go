package operators

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/appliance/power"
	"github.com/lpmos/lpmos/appliance/reconciler"
	"github.com/lpmos/lpmos/consensus/fleet"
)

var errNoLeader = &fleet.Error{Code: fleet.Conflict, Message: "the cluster has no leader"}

// node is the leader of one term. It applies commands as the log would hand them over: encoded and
// decoded. Once it is lost, it keeps its state and takes no more commands.
type node struct {
	id        string
	electedAt time.Time
	lost      atomic.Bool
	stop      context.CancelFunc
	now       func() time.Time

	// afterStep, if set, is called once, when a step of a power request is in the log and the
	// controller does not know that yet.
	afterStep atomic.Pointer[func()]

	mu    sync.RWMutex
	state *fleet.State
}

func (n *node) ID() string { return n.id }

// Leads stays true for a lost leader, which has yet to notice.
func (n *node) Leads() bool { return true }

func (n *node) View(f func(*fleet.State)) {
	n.mu.RLock()
	defer n.mu.RUnlock()
	f(n.state)
}

func (n *node) Propose(ctx context.Context, body fleet.Body) (any, error) {
	if n.lost.Load() || ctx.Err() != nil {
		return nil, errNoLeader
	}
	result, err := n.apply(fleet.Command{At: n.now(), Body: body}.AskedBy(fleet.OriginOf(ctx)))
	note, ok := body.(fleet.NotePower)
	if !ok || note.Step == 0 {
		return result, err
	}
	lose := n.afterStep.Swap(nil)
	if lose == nil {
		return result, err
	}
	(*lose)()
	return nil, errNoLeader
}

func (n *node) apply(c fleet.Command) (any, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	index := n.state.Index() + 1
	c.ID = fmt.Sprint(n.id, "-", index)
	encoded, err := n.state.Prepare(c, fleet.CurrentPlanner{}).Encode()
	if err != nil {
		return nil, err
	}
	decoded, err := fleet.DecodeCommand(encoded)
	if err != nil {
		return nil, err
	}
	result, _, err := n.state.Apply(index, decoded)
	return result, err
}

func (w *world) leader() *node { return w.current.Load() }

// propose is a command of a node or a machine.
func (w *world) propose(body fleet.Body) (any, error) {
	return w.leader().Propose(context.Background(), body)
}

func (w *world) mustPropose(body fleet.Body) {
	if _, err := w.propose(body); err != nil {
		w.fail("%T was refused: %v", body, err)
	}
}

// elect starts a term on the given state, with a controller of its own.
func (w *world) elect(state *fleet.State, first ...fleet.Body) {
	w.term++
	ctx, stop := context.WithCancel(w.ctx)
	n := &node{id: fmt.Sprint("n-", w.term), electedAt: time.Now(), stop: stop, state: state, now: w.now}
	w.current.Store(n)
	for _, body := range first {
		w.mustPropose(body)
	}
	w.mustPropose(fleet.NoteLeader{NodeID: n.id, Term: w.term})
	cfg := power.Config{Cluster: n, Secret: w.secret, Log: slog.New(slog.DiscardHandler), Contact: w.contact.LastContact, Asked: w.askedByNodeTime}
	cfg.Now = w.now
	if w.hasSteward {
		cfg.Hold = w.startSteward(ctx, n).HoldsPower
	}
	cfg.Medium = newMedia(n, n.id).VirtualMedium
	if w.newRelay != nil {
		cfg.Relay = w.newRelay(n)
	}
	controller := power.Simulated(cfg, w.openBMC, 2*time.Second)
	w.controller.Store(controller)
	w.controllers.Go(func() { _ = controller.Run(ctx) })
	w.watchFastBoots(ctx, n)
}

func (w *world) startSteward(ctx context.Context, n *node) *reconciler.Steward {
	unless := func(refused *string, name string) error {
		w.mu.Lock()
		defer w.mu.Unlock()
		if name == *refused {
			return errors.New("not yet")
		}
		return nil
	}
	s := &reconciler.Steward{Cluster: n, Every: w.between(2*time.Second, 3*time.Second), Log: slog.New(slog.DiscardHandler),
		NewTaskID: func() string { return w.newID("t") }, Now: w.now,
		Hold:  func(string) bool { return unless(&w.uncopied, "image") != nil },
		Drain: func(_ context.Context, _ *fleet.Webhook, c *fleet.Change) error { return unless(&w.undrained, c.Name) },
		Probe: func(_ context.Context, _ string, t reconciler.Target) error {
			w.mu.Lock()
			defer w.mu.Unlock()
			isDown := func(h *host) bool { return h.name == t.Name && h.stage != inSystem }
			if t.Name == w.unready || slices.ContainsFunc(w.hosts, isDown) {
				return errors.New("not yet")
			}
			return nil
		}}
	if w.probed.IsValid() {
		s.Silent = w.rolloutProber(n).Silent
	}
	w.controllers.Go(func() { _ = s.Run(ctx) })
	return s
}

func (w *world) snapshot() []byte {
	var out bytes.Buffer
	w.leader().View(func(s *fleet.State) {
		if err := s.Snapshot().Write(&out); err != nil {
			w.fail("write a snapshot: %v", err)
		}
	})
	return out.Bytes()
}

func (w *world) electFrom(snapshot []byte, first ...fleet.Body) {
	state, err := fleet.Restore(bytes.NewReader(snapshot))
	if err != nil {
		w.fail("read a snapshot: %v", err)
		return
	}
	w.elect(state, first...)
}

// loseLeader cuts the leader off. It works on for a moment, and its successor starts from a snapshot.
func (w *world) loseLeader() {
	old := w.leader()
	if old.lost.Swap(true) {
		return
	}
	w.say("the leader is lost")
	if w.anyInCycle() {
		w.count(leaderLostInCycle)
	}
	if slices.ContainsFunc(w.hosts, func(h *host) bool { return h.inserted != "" }) {
		w.count(isoOutlivedNode)
	}
	outage := w.between(3*time.Second, 10*time.Second)
	if w.chance(15) {
		outage = w.between(time.Minute, 7*time.Minute)
	}
	w.after(time.Second, old.stop)
	w.after(outage, func() {
		if w.leader() == old {
			w.say("a new leader is elected")
			w.electFrom(w.snapshot())
		}
	})
}

func (w *world) loseLeaderAtNextStep() {
	w.leader().afterStep.Store(new(func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.loseLeader()
	}))
}

// backup is a snapshot, with what the API showed when it was made.
type backup struct {
	at       time.Time
	snapshot []byte
	knownOff map[*host]bool
	expires  map[*host]bool // its allocation has an end
	hasBMC   map[*host]bool
	approved map[*host]string // the task
	orders   map[string]order // a reinstall that takes a task over later is undone by the restore

	reportedIn map[*disk]*host
}

func (w *world) backUp() {
	b := &backup{at: time.Now(), snapshot: w.snapshot(), knownOff: map[*host]bool{}, hasBMC: map[*host]bool{}, approved: map[*host]string{},
		expires: map[*host]bool{}, orders: maps.Clone(w.orders), reportedIn: map[*disk]*host{}}
	for _, m := range w.look(anna) {
		h := w.hostOf[m.ID]
		b.knownOff[h], b.hasBMC[h] = m.Power.State == "off", m.Power.Driver != "button"
		b.expires[h] = m.Pool.Held() != nil && !m.Pool.Held().Until.IsZero()
		b.approved[h] = w.approvedTask(m)
		for _, d := range h.disks {
			b.reportedIn[d] = d.reportedIn
		}
	}
	w.backup = b
	w.say("a backup is made")
}

func (w *world) restore() {
	if w.backup == nil {
		w.backUp()
		return
	}
	w.say("the backup is restored")
	if w.anyInCycle() {
		w.count(restoredInCycle)
	}
	old := w.leader()
	old.lost.Store(true)
	old.stop()
	for _, h := range w.hosts {
		h.restored(w.backup)
		h.noteLostInstall(w.backup)
		h.voidSticks("a backup has been restored")
	}
	w.restoredAt = time.Now()
	w.orders = maps.Clone(w.backup.orders)
	w.electFrom(w.backup.snapshot, fleet.RaiseEpoch{Reason: "restored from a backup", By: "anna"})
	if w.afterRestore != nil {
		w.afterRestore()
	}
}

// expire does what every node does four times a minute.
func (w *world) expire() {
	var due []fleet.Body
	w.leader().View(func(s *fleet.State) {
		now := w.now()
		for _, b := range s.LapsedBoots(now) {
			due = append(due, b)
		}
		for _, id := range s.LapsedTasks(now) {
			due = append(due, fleet.LapseApproval{TaskID: id})
			w.count(approvalExpired)
		}
		due = append(due, s.OverdueBatches(now)...)
	})
	for _, body := range due {
		_, err := w.propose(body)
		if errors.Is(err, errNoLeader) {
			break
		}
		w.say("time is up: %T%+[1]v", body)
	}
	w.after(15*time.Second, w.expire)
}
