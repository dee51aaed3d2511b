package emergency

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/plain/atomicfile"
	"github.com/lpmos/lpmos/agent/plain/jsonsum"
	"github.com/lpmos/lpmos/consensus/fleet"
)

const (
	actionSuffix = ".json"
	// maxPerClass bounds the journal. Sign-ins and readings have a limit each, so that a script cannot use up the
	// room for the actions that matter.
	maxPerClass = 3000
)

// journal keeps actions on disk until they are in the log, one file each.
//
// An action gets its Seq when it ends, and is reported only once that Seq is on disk. The log remembers the highest
// Seq of each node, so an action that is reported again after a crash is recognised.
type journal struct {
	dir string
	now func() time.Time
	log *slog.Logger

	unreadable []string // the files that were left out at the start

	mu      sync.Mutex
	actions map[string]fleet.OfflineAction // by ID. One with an outcome and no Seq has yet to be written
	lastSeq uint64
}

// openJournal reads the journal, and ends the actions that were running. recorded is the last Seq in the log.
func openJournal(dir string, recorded uint64, now func() time.Time, log *slog.Logger) (*journal, error) {
	j := &journal{dir: dir, now: now, log: log, actions: map[string]fleet.OfflineAction{}, lastSeq: recorded}
	files, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("cannot read the emergency access journal: %w", err)
	}
	for _, file := range files {
		id, isAction := strings.CutSuffix(file.Name(), actionSuffix)
		if !isAction {
			continue
		}
		action, err := readAction(j.path(id), id)
		if err != nil { // the node has to start regardless, or its site would be without DHCP
			log.Error("cannot read a recorded emergency action; it will be missing from the audit log", "file", j.path(id), "err", err)
			j.unreadable = append(j.unreadable, j.path(id))
			continue
		}
		if action.Seq == 0 {
			action.Outcome = fleet.OfflineUnknown
		}
		j.actions[id] = action
		j.lastSeq = max(j.lastSeq, action.Seq)
	}
	j.retryWrites()
	return j, nil
}

func readAction(path, id string) (action fleet.OfflineAction, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return action, err
	}
	if err := jsonsum.Unmarshal(text, &action); err != nil {
		return action, err
	}
	if action.ID != id {
		return action, errors.New("the action ID does not match the file name")
	}
	return action, nil
}

func (j *journal) path(id string) string { return filepath.Join(j.dir, id+actionSuffix) }

// add returns the action's ID once the action is on disk. An action with an outcome has already ended.
func (j *journal) add(action fleet.OfflineAction) (id string, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	count := 0
	for _, other := range j.actions {
		if classOf(other) == classOf(action) {
			count++
		}
	}
	if count >= maxPerClass {
		return "", fmt.Errorf("%d %s are already waiting to be added to the audit log", count, classOf(action))
	}
	action.ID = "e-" + strings.ToLower(rand.Text())
	action.At = j.now().UTC()
	if err := j.store(action); err != nil {
		_ = os.Remove(j.path(action.ID)) // it may have got there, although the action is refused
		return "", err
	}
	return action.ID, nil
}

func classOf(action fleet.OfflineAction) string {
	switch {
	case action.Kind == fleet.OfflineSignIn:
		return "sign-ins"
	case action.Action == fleet.PowerStatus:
		return "power status checks"
	}
	return "emergency actions"
}

// result is how an action has ended.
type result struct {
	outcome fleet.OfflineOutcome
	problem string
	state   string // of the power
}

// end gives an action its result. If that cannot be written now, retryWrites does it.
func (j *journal) end(id string, r result) {
	j.mu.Lock()
	defer j.mu.Unlock()
	action := j.actions[id]
	action.Outcome = r.outcome
	action.Problem = r.problem
	action.State = r.state
	action.EndedAt = j.now().UTC()
	j.actions[id] = action
	if err := j.store(action); err != nil {
		j.log.Error("failed to save the result of an emergency action; will retry", "machine", action.MachineName, "err", err)
	}
}

// retryWrites writes the results that are only in memory.
func (j *journal) retryWrites() {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, action := range j.sorted(func(a fleet.OfflineAction) bool { return a.Outcome != "" && a.Seq == 0 }) {
		if j.store(action) != nil {
			return
		}
	}
}

// store writes an action, and gives it its Seq if it has ended. j.mu is held.
func (j *journal) store(action fleet.OfflineAction) error {
	if action.Outcome != "" {
		// The clock keeps Seq rising even if the data directory has been put back from an older copy.
		j.lastSeq = max(j.lastSeq+1, uint64(max(j.now().UnixMicro(), 0)))
		action.Seq = j.lastSeq
	}
	text, err := jsonsum.Marshal(action)
	if err != nil {
		return err
	}
	if err := writeDurably(j.path(action.ID), append(text, '\n')); err != nil {
		return err
	}
	j.actions[action.ID] = action
	return nil
}

// writeDurably replaces a file atomically, and returns once that would survive a power cut.
func writeDurably(path string, content []byte) error {
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := atomicfile.Write(path, content, 0o600); err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(dir)) // the directory may be new
}

// ended returns the actions that can be reported, in the order of their Seq.
func (j *journal) ended() []fleet.OfflineAction {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.sorted(func(a fleet.OfflineAction) bool { return a.Seq != 0 })
}

// sorted returns the actions that match. j.mu is held.
func (j *journal) sorted(matches func(fleet.OfflineAction) bool) (actions []fleet.OfflineAction) {
	for _, action := range j.actions {
		if matches(action) {
			actions = append(actions, action)
		}
	}
	slices.SortFunc(actions, func(a, b fleet.OfflineAction) int { return cmp.Or(cmp.Compare(a.Seq, b.Seq), a.At.Compare(b.At)) })
	return actions
}

// remove forgets actions that are in the log.
func (j *journal) remove(actions []fleet.OfflineAction) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, action := range actions {
		delete(j.actions, action.ID)
		_ = os.Remove(j.path(action.ID)) // a file that stays is reported again after a restart, and skipped
	}
}

// hasMachine reports whether any action is about the machine.
func (j *journal) hasMachine(machineID string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, action := range j.actions {
		if action.MachineID == machineID {
			return true
		}
	}
	return false
}

// takenOver returns the sorted IDs of the machines that an action has taken over.
func (j *journal) takenOver() (machineIDs []string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, action := range j.actions {
		if action.TakesOver() {
			machineIDs = append(machineIDs, action.MachineID)
		}
	}
	slices.Sort(machineIDs)
	return slices.Compact(machineIDs)
}
