package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/consensus/boltcheck"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// ApplyRaw puts bytes in the log as they are.
func (n *Node) ApplyRaw(b []byte) error { return n.raft.Apply(b, time.Minute).Error() }

// SwapState puts another state in place; an empty one makes the next rule panic.
func (n *Node) SwapState(s *fleet.State) *fleet.State {
	n.mu.Lock()
	defer n.mu.Unlock()
	old := n.state
	n.state = s
	return old
}

// CheckBolt checks a database file of that size.
func CheckBolt(f io.ReaderAt, size int64) error { return boltcheck.CheckLogPages(f, size) }

// CloseLog takes the log away, so that nothing can be written any more.
func (n *Node) CloseLog() error { return n.disk.bolt.Close() }

// CrashAt makes a restore stop before the step, leaving everything as it is.
func (r *Restoring) CrashAt(step int) {
	r.step = func(string) error {
		if step--; step < 0 {
			return errCrash
		}
		return nil
	}
}

// FailAt makes a step fail as it would on a bad disk.
func (r *Restoring) FailAt(step int, err error) {
	r.step = func(string) error {
		if step--; step < 0 {
			return err
		}
		return nil
	}
}

// StoredState is the state of a stopped node.
func StoredState(dir string, log *slog.Logger) (*fleet.State, error) {
	s, err := OpenSurvivor(dir, log)
	if err != nil {
		return nil, err
	}
	return s.state, s.Close()
}

// AddEntry puts an entry at the end of the log of a stopped node.
func AddEntry(dir string, kind raft.LogType, data []byte) error {
	d, k, err := openStopped(dir, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	last, err := k.logs.LastIndex()
	if err != nil {
		return err
	}
	term, err := k.bolt.GetUint64([]byte("CurrentTerm"))
	if err != nil {
		return err
	}
	if err := k.bolt.Close(); err != nil {
		return err
	}
	w, err := openBolt(k.path, false)
	if err != nil {
		return err
	}
	err = logStore{bolt: w}.StoreLog(&raft.Log{Index: last + 1, Term: term, Type: kind, Data: data})
	return errors.Join(err, w.Close(), d.close())
}

// LockDir locks a directory as a process using it would.
func LockDir(path string) (release func() error, err error) {
	f, err := lockDir(path)
	if err != nil {
		return nil, err
	}
	return f.Close, nil
}

// Save takes a snapshot now.
func (n *Node) Save() { _ = n.save() }

// Crash stops the node without the snapshot of a clean stop. Close it afterwards.
func (n *Node) Crash() { n.stop() }

// Barrier appends a non-command entry to the log.
func (n *Node) Barrier() error { return n.raft.Barrier(time.Minute).Error() }

// Verified is the index a leader gives to a verifying node.
func (n *Node) Verified() (uint64, error) {
	at, err := n.verifyHere()
	return at.Index, err
}

// AnswerLive receives another node's updates.
func (n *Node) AnswerLive(w http.ResponseWriter, r *http.Request) { n.answerLive(w, r) }

// Promises opens a stopped node's store as the node would, and returns its term and vote.
func Promises(cfg Config) (string, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return "", err
	}
	d, err := openDir(cfg.Dir, cfg.NodeID)
	if err != nil {
		return "", err
	}
	defer d.close()
	k, err := openDisk(d, cfg)
	if err != nil {
		return "", err
	}
	defer k.bolt.Close()
	v := stableStore{BoltStore: k.bolt}
	term, errTerm := v.GetUint64([]byte(boltcheck.KeyTerm))
	voteTerm, errVote := v.GetUint64([]byte(boltcheck.KeyVoteTerm))
	cand, errCand := v.Get([]byte(boltcheck.KeyVoteCand))
	return fmt.Sprint(term, voteTerm, string(cand)), errors.Join(errTerm, errVote, errCand)
}

// The form of snapshots on disk.
var (
	PackState   = packState
	UnpackState = unpackState
)

// ForwardTo sends an entry to the node at an address, whether or not that is the leader.
func (n *Node) ForwardTo(ctx context.Context, address string, entry []byte) (status int, err error) {
	err = n.ask(ctx, http.MethodPost, address, "/propose", entry, nil)
	return statusOf(err), err
}

// DropLastEntry deletes the newest entry of a stopped node.
func DropLastEntry(dir string) error {
	bolt, err := openBolt(dir+"/"+dbFile, false)
	if err != nil {
		return err
	}
	logs := logStore{bolt: bolt}
	last, err := logs.LastIndex()
	return errors.Join(err, logs.DeleteRange(last, last), bolt.Close())
}

// NewestIntactEntry searches the bytes of a log file for entries.
func NewestIntactEntry(file []byte) uint64 {
	index, _ := findParts(file).newest()
	return index
}
