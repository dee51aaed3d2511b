package emergency

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// rescueStartTime is how long a rescue system that was served may take to fetch its keys and report.
const rescueStartTime = 15 * time.Minute

// WaitingAgent is an agent whose report cannot be recorded.
type WaitingAgent struct {
	MachineID       string // empty if the machine is unknown
	MAC, IP, Region string
	Inventory       *wire.Inventory // may be nil
	Since           time.Time
}

// overlay is what the node knows beyond the log. Its lock is taken inside View, and never the other way round.
type overlay struct {
	nodeID string

	mu      sync.Mutex
	changes map[string]fleet.LocalChange // by machine
	waiting map[string]WaitingAgent      // by machine, which may be unrecorded
	clock   uint64                       // counts changes
	version map[string]uint64            // by machine: the clock at its last change

	// shown is the cached result of show for shownOf at shownIndex, or nil. It is never changed.
	shown      *fleet.State
	shownOf    *fleet.State
	shownIndex uint64
}

func newOverlay(nodeID string) *overlay {
	return &overlay{nodeID: nodeID, changes: map[string]fleet.LocalChange{}, version: map[string]uint64{}}
}

func (o *overlay) show(s *fleet.State) *fleet.State {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.version) == 0 {
		return s
	}
	if o.shown != nil && o.shownOf == s && o.shownIndex == s.Index() {
		return o.shown
	}
	var unrecorded []*fleet.Machine
	for _, id := range slices.Sorted(maps.Keys(o.waiting)) {
		if w := o.waiting[id]; w.MachineID == "" {
			unrecorded = append(unrecorded, fleet.UnrecordedMachine(w.MAC, w.IP, w.Region, w.Inventory, w.Since))
		}
	}
	o.shown = s.WithLocalChanges(o.nodeID, o.changes, unrecorded)
	o.shownOf = s
	o.shownIndex = s.Index()
	return o.shown
}

// touch notes that something about the machine has changed. o.mu is held.
func (o *overlay) touch(machineID string) {
	o.shown = nil
	o.shownOf = nil
	o.clock++
	o.version[machineID] = o.clock
	_, changed := o.changes[machineID]
	_, waits := o.waiting[machineID]
	if !changed && !waits {
		delete(o.version, machineID)
	}
}

// put stores a machine's change, or drops it if it is empty. o.mu is held.
func (o *overlay) put(machineID string, change fleet.LocalChange) {
	o.changes[machineID] = change
	if change == (fleet.LocalChange{}) {
		delete(o.changes, machineID)
	}
	o.touch(machineID)
}

// update edits a machine's change. The values that it points to are shared, so edit has to replace them.
func (o *overlay) update(machineID string, edit func(*fleet.LocalChange)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	change := o.changes[machineID]
	edit(&change)
	o.put(machineID, change)
}

// powerOf returns the local power of a machine in the log's state. o.mu is held.
func (o *overlay) powerOf(s *fleet.State, machineID string) fleet.Power {
	if p := o.changes[machineID].Power; p != nil {
		return *p
	}
	if m := s.Machine(machineID); m != nil {
		return m.Power.WithoutRequest()
	}
	return fleet.Power{}
}

// try returns the machine as a power command would leave it, and whether that gives it another request.
func (o *overlay) try(s *fleet.State, machineID string, c fleet.Command) (m *fleet.Machine, replaces bool, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.outcomeOf(s, machineID, c)
}

// apply is like try, but keeps the result.
func (o *overlay) apply(s *fleet.State, machineID string, c fleet.Command) (m *fleet.Machine, replaces bool, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	m, replaces, err = o.outcomeOf(s, machineID, c)
	if err != nil {
		return nil, false, err
	}
	change := o.changes[machineID]
	change.Power = new(m.Power)
	o.put(machineID, change)
	return m, replaces, nil
}

// outcomeOf is try while o.mu is held.
func (o *overlay) outcomeOf(s *fleet.State, machineID string, c fleet.Command) (m *fleet.Machine, replaces bool, err error) {
	before := o.powerOf(s, machineID)
	m, err = s.ApplyLocally(machineID, before, c)
	if err != nil {
		return nil, false, err
	}
	return m, m.Power.Seq != before.Seq, nil
}

// setReading shows the power state that an action has left behind.
func (o *overlay) setReading(s *fleet.State, action fleet.OfflineAction) {
	o.mu.Lock()
	defer o.mu.Unlock()
	p := o.powerOf(s, action.MachineID)
	p.State = action.State
	p.CheckedAt = action.EndedAt
	o.put(action.MachineID, fleet.LocalChange{Power: &p})
}

// switching returns a machine other than the given one whose BMC is being told to switch, or "".
func (o *overlay) switching(except string) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	for id, change := range o.changes {
		if id == except || change.Power == nil {
			continue
		}
		if r := change.Power.Request; r.Switches() && r.Step < fleet.PowerNetboot {
			return id
		}
	}
	return ""
}

func (o *overlay) nextBoot(machineID string) *fleet.NextBoot {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.changes[machineID].NextBoot
}

// bootByToken finds the machine that was served a rescue system with this token, or "".
func (o *overlay) bootByToken(token string) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	for id, change := range o.changes {
		if change.LastBoot != nil && change.LastBoot.Token == token {
			return id
		}
	}
	return ""
}

// dropSettled forgets what the log knows by now. isUnreported says whether a machine is still in the journal.
func (o *overlay) dropSettled(isUnreported func(machineID string) bool, now time.Time) {
	o.mu.Lock()
	ids := slices.Collect(maps.Keys(o.changes))
	o.mu.Unlock()
	ids = slices.DeleteFunc(ids, isUnreported) // outside the lock, since the journal may be waiting for the disk

	o.mu.Lock()
	defer o.mu.Unlock()
	for _, id := range ids {
		was := o.changes[id]
		change := was
		if change.Power != nil && change.Power.Request == nil {
			change.Power = nil
		}
		if b := change.LastBoot; b != nil && (b.CameUp != nil || now.Sub(b.At) > rescueStartTime) {
			change.LastBoot = nil
		}
		if change != was {
			o.put(id, change)
		}
	}
}

func (o *overlay) setWaiting(agents []WaitingAgent) {
	waiting := map[string]WaitingAgent{}
	for _, w := range agents {
		id := w.MachineID
		if id == "" {
			id = fleet.UnrecordedID(w.MAC)
		}
		waiting[id] = w
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	was := o.waiting
	o.waiting = waiting
	for id := range was {
		if _, still := waiting[id]; !still {
			o.touch(id)
		}
	}
	for id, w := range waiting {
		if old, known := was[id]; !known || !old.Since.Equal(w.Since) {
			o.touch(id)
		}
	}
}

func (o *overlay) isWaiting(machineID string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, waits := o.waiting[machineID]
	return waits
}

func (o *overlay) versions() map[string]uint64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return maps.Clone(o.version)
}
