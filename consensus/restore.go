package consensus

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// Restoring describes the restore of a backup into an empty directory.
type Restoring struct {
	Dir     string // the data directory to be, as Config.Dir; its parent is there
	NodeID  string // of the node to be; empty: one is made
	Term    uint64 // in which the backup was made
	Created time.Time
	State   *fleet.State
	By      string // who restores it, for the audit
	// NewIdentity says that the cluster's keys are lost, so the node creates new ones.
	NewIdentity bool

	Logger *slog.Logger

	step func(what string) error // called before each step, so that tests can crash there
}

// restoringSuffix is put behind the name of a directory that is being restored.
const restoringSuffix = ".restoring"

// Restore creates the data directory of a one-node cluster from a backup and returns the node's id. It
// is built under another name and then renamed, so an interrupted restore leaves nothing that a node
// would start on.
func Restore(r Restoring) (nodeID string, err error) {
	if err := CheckBare(r.Dir); err != nil {
		return "", err
	}
	if r.step == nil {
		r.step = func(string) error { return nil }
	}
	tmp := r.Dir + restoringSuffix
	if err := os.Mkdir(tmp, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return "", fmt.Errorf("restore: %w", err)
	}
	lock, err := lockDir(tmp) // another restore may be at it
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if err := emptyBut(tmp, lockFile); err != nil {
		return "", fmt.Errorf("restore: %w", err)
	}
	d := &dataDir{path: tmp, lock: lock}
	if err := r.fill(d); err != nil {
		if errors.Is(err, errCrash) {
			return "", err
		}
		return "", errors.Join(fmt.Errorf("restore: %w", err), os.RemoveAll(tmp))
	}
	// rename(2) also replaces an empty directory.
	if err := os.Rename(tmp, r.Dir); err != nil {
		return "", errors.Join(fmt.Errorf("restore: %w", err), os.RemoveAll(tmp))
	}
	if err := syncDir(filepath.Dir(r.Dir)); err != nil {
		return "", fmt.Errorf("restore: %w", err)
	}
	return d.id, nil
}

// errCrash makes a step fail in tests without any cleanup, as a crash would.
var errCrash = errors.New("crashed")

// fill writes all that a node's directory holds.
func (r Restoring) fill(d *dataDir) error {
	steps := []struct {
		what string
		do   func() error
	}{
		{"write the node ID", func() error { return d.prepare(r.NodeID) }},
		{"record the new epoch", func() error {
			return d.scheduleEpoch(newEpoch{By: r.By, Reason: fmt.Sprintf("restored from the backup of %s", r.Created.Format("2006-01-02 15:04:05 MST")), NewIdentity: r.NewIdentity})
		}},
		{"create the Raft log", func() error { return makeRestoredLog(d.file(dbFile), r.Term) }},
		{"write the state", func() error { return r.writeState(d) }},
		{"sync", func() error { return syncDir(d.path) }},
	}
	for _, s := range steps {
		if err := r.step(s.what); err != nil {
			return err
		}
		if err := s.do(); err != nil {
			return fmt.Errorf("%s: %w", s.what, err)
		}
	}
	return r.step("rename")
}

// makeRestoredLog makes a log without entries: all that was agreed on is in the
// snapshot, which is of this term.
func makeRestoredLog(path string, term uint64) error {
	bolt, err := openBolt(path, false)
	if err != nil {
		return err
	}
	return errors.Join(bolt.SetUint64([]byte("CurrentTerm"), max(term, 1)), bolt.Close())
}

// writeState writes the state as a snapshot of a cluster with this node alone.
func (r Restoring) writeState(d *dataDir) error {
	snaps, err := openSnapshots(d, r.Logger)
	if err != nil {
		return err
	}
	alone, trans := clusterOfOne(d.id, d.id)
	sink, err := snaps.Create(1, jumpFrom(r.State.Index()), max(r.Term, 1), alone, 1, trans)
	if err != nil {
		return err
	}
	return stateSnapshot{r.State.Snapshot()}.Persist(sink)
}

// CheckBare refuses a data directory that is not empty, and says what to do.
func CheckBare(dir string) error {
	found, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) || err == nil && len(found) == 0 {
		return nil
	}
	if err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	s, err := OpenSurvivor(dir, slog.New(slog.DiscardHandler))
	if err == nil {
		err = s.Close()
	}
	switch {
	case errors.Is(err, ErrInUse):
		return err
	case err != nil:
		return fmt.Errorf("%s already contains an unreadable Raft log (%w); move the directory aside, or restore into another directory", dir, err)
	case len(s.Members) > 1:
		return fmt.Errorf("%s belongs to node %s in a %d-node cluster, so restoring here would split that cluster. Remove the node first (run lpmos node remove %s on another node) and move its directory aside, or restore into another directory",
			dir, s.Node, len(s.Members), s.Node)
	}
	return fmt.Errorf("%s already belongs to node %s; move the directory aside, or restore into another directory", dir, s.Node)
}

// unfinishedRestore keeps a node from starting empty next to an interrupted restore.
func unfinishedRestore(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if _, err := os.Stat(dir + restoringSuffix); err != nil {
		return nil
	}
	return fmt.Errorf("a restore into %s did not finish; run lpmos restore again, or remove %s to start with no data", dir, dir+restoringSuffix)
}

func emptyBut(dir, keep string) error {
	found, err := os.ReadDir(dir)
	for _, f := range found {
		if f.Name() != keep {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, f.Name())))
		}
	}
	return err
}
