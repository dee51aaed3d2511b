// Package emergency keeps a node useful while its site is disconnected. Root can control power, open consoles and
// boot the rescue system there, and everybody sees the results and the machines that have booted meanwhile.
//
// Nothing here changes the replicated state. An action is written to a journal on the node's disk, and then runs
// against a local copy of the state, with the ordinary rules and the ordinary power steps. When quorum returns, the
// journal goes into the audit log and the local copy is dropped. No action is ever started a second time.
package emergency

import (
	"context"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/agents"
	"github.com/lpmos/lpmos/appliance/power"
	"github.com/lpmos/lpmos/appliance/power/console"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/ui/api"
)

const (
	// Dir is the subdirectory of the data directory that holds the journal.
	Dir = "emergency"

	servedFile   = "served"
	tickInterval = 500 * time.Millisecond
	reportBatch  = 100 // actions in one command
)

// Config is what an Access needs from its node. All fields are required.
type Config struct {
	DataDir string
	Node    *consensus.Node
	Power   *power.Controller
	// Consoles is the node's ordinary hub, which has the agents' logs. ConsoleSettings is its BMCs.Settings.
	Consoles        api.Consoles
	ConsoleSettings func(machineID string) string
	// Waiting lists the agents whose reports cannot be recorded, and RestartAgent makes one of them reboot.
	Waiting      func() []WaitingAgent
	RestartAgent func(mac, reason string) bool
	// NeighborWithQuorum returns the id of a node that serves one of the same networks and has quorum, or "".
	NeighborWithQuorum func() string
	Listening          func() []netboot.Listening
	Unrecorded         func(mac string) (_ agents.WaitingAgent, waits, rebooted bool)

	Now func() time.Time
	Log *slog.Logger
}

// Access is a node's emergency access. It implements api.Emergency.
type Access struct {
	cfg      Config
	journal  *journal
	heard    *lastContact
	local    *overlay
	bmcs     *power.Emergency
	consoles *console.Hub
	served   atomic.Pointer[servedTasks]
	servedMu sync.Mutex // held while served is written

	ctx     context.Context // ends when Run returns
	stop    context.CancelFunc
	running sync.WaitGroup

	// mu orders the start and the end of actions. It is held while the journal is written, but never while a BMC is
	// contacted, and it is never taken inside View.
	mu      sync.Mutex
	runs    map[string]*powerRun // by machine: its latest request, until that ends
	rescues map[string]*rescue   // by machine: until the boot script is served
}

// Open reads the journal. Call Run next.
func Open(cfg Config) (*Access, error) {
	dir := filepath.Join(cfg.DataDir, Dir)
	var recorded uint64
	var lastChange time.Time
	cfg.Node.View(func(s *fleet.State) {
		recorded = s.LastOfflineSeq(cfg.Node.ID())
		if newest := s.Audit(1); len(newest) > 0 {
			lastChange = newest[0].At
		}
	})
	j, err := openJournal(dir, recorded, cfg.Now, cfg.Log)
	if err != nil {
		return nil, err
	}
	a := &Access{cfg: cfg, journal: j, heard: openLastContact(dir, lastChange), local: newOverlay(cfg.Node.ID()),
		runs: map[string]*powerRun{}, rescues: map[string]*rescue{}}
	a.ctx, a.stop = context.WithCancel(context.Background())
	a.consoles = console.New(soleNode{a}, localBMCs{a})
	a.bmcs = cfg.Power.ForEmergency(localState{a}, a.consoles.RecordBoot, a.consoles.Yield)
	a.restoreReadings()
	a.served.Store(readServed(dir))
	return a, nil
}

// restoreReadings shows the power states from before a restart, which the log does not have yet.
func (a *Access) restoreReadings() {
	for _, action := range a.journal.ended() {
		if action.State == "" {
			continue
		}
		a.cfg.Node.View(func(s *fleet.State) { a.local.setReading(s, action) })
	}
}

// Run keeps the local state current and reports the journal whenever there is quorum, until ctx ends.
func (a *Access) Run(ctx context.Context) error {
	defer a.close()
	for plain.Sleep(ctx, tickInterval) == nil {
		disconnected := a.isDisconnected()
		a.heard.note(a.cfg.Node, disconnected)
		a.expireRescues(disconnected)
		a.journal.retryWrites()
		if disconnected {
			a.local.setWaiting(a.cfg.Waiting())
			continue
		}
		a.local.setWaiting(nil)
		a.report(ctx)
		a.completeServed(ctx)
		a.local.dropSettled(a.journal.hasMachine, a.cfg.Now())
	}
	return nil
}

func (a *Access) close() {
	a.mu.Lock()
	a.stop()
	a.mu.Unlock()
	a.running.Wait()
	a.consoles.Close()
}

// report moves the actions that have ended from the journal into the log. Whatever fails is tried at the next tick.
func (a *Access) report(ctx context.Context) {
	ended := a.journal.ended()
	for len(ended) > 0 {
		batch := ended[:min(len(ended), reportBatch)]
		ended = ended[len(batch):]
		if _, err := a.cfg.Node.Propose(ctx, fleet.RecordOfflineActions{NodeID: a.cfg.Node.ID(), Actions: batch}); err != nil {
			a.cfg.Log.Debug("cannot add emergency actions to the audit log yet", "err", err)
			return
		}
		a.journal.remove(batch)
		a.cfg.Log.Info("updated the audit log with actions taken while this site was disconnected", "actions", len(batch))
	}
}

func (a *Access) isDisconnected() bool { return !a.Since().IsZero() }

// Since returns when the current outage began, or zero if the node is not disconnected.
func (a *Access) Since() time.Time { return a.cfg.Node.DisconnectedSince() }

// Disconnected waits out an election, and reports whether the node is disconnected.
func (a *Access) Disconnected(ctx context.Context) bool {
	return a.cfg.Node.AwaitLeader(ctx) != nil && a.isDisconnected()
}

// HeardAt returns when the node last had a leader, even if it has restarted since. It is zero if that is unknown.
func (a *Access) HeardAt() time.Time { return a.heard.at() }

// NoteSignIn keeps a sign-in for the audit log. A full disk must not lock viewers out, so an error is only logged.
func (a *Access) NoteSignIn(name, from string, byLink bool) {
	action := fleet.OfflineAction{Kind: fleet.OfflineSignIn, By: name, From: from, ByLink: byLink, Outcome: fleet.OfflineDone}
	if _, err := a.journal.add(action); err != nil {
		a.cfg.Log.Warn("failed to record a sign-in for the audit log", "user", name, "from", from, "err", err)
	}
}

// Defer proposes a command when quorum returns.
func (a *Access) Defer(body fleet.Body) error { return a.cfg.Node.Defer(body) }

// Unreported returns the machines that an action has taken over, and whose records do not say so yet.
func (a *Access) Unreported() []string { return a.journal.takenOver() }

// Show returns the state as this node knows it, which is s itself unless there are local changes. Call it inside View.
func (a *Access) Show(s *fleet.State) *fleet.State { return a.local.show(s) }

// Changes returns, by machine, a number that changes whenever Show has something new to say about it.
func (a *Access) Changes() map[string]uint64 { return a.local.versions() }

// IsWaiting reports whether the machine has booted the agent, whose report cannot be recorded yet.
func (a *Access) IsWaiting(machineID string) bool { return a.local.isWaiting(machineID) }
