package consensus

import (
	"errors"
	"fmt"
	"strings"

	"github.com/lpmos/lpmos/consensus/roster"
)

var (
	// ErrNotReady says that the command was not taken: the node is starting,
	// closing, or has no leader. Asking again later is safe.
	ErrNotReady = errors.New("this node cannot accept changes right now; try again")

	// ErrUncertain says that the command may or may not have been agreed on: the
	// node stopped, its disk failed or the caller gave up while it was under way.
	// Look at the state before asking again.
	ErrUncertain = errors.New("the change may or may not have been applied; check before you try again")

	// ErrCutOff says that no majority of the cluster is in reach: nothing was
	// taken, and nothing new can be decided until it is. It is an ErrNotReady.
	ErrCutOff = fmt.Errorf("%s: %w", roster.Disconnected, ErrNotReady)

	// ErrNoSpace says that the disk has no room for the log.
	ErrNoSpace = errors.New("this node's disk is full, so no changes can be saved until space is freed; machines can still boot")

	// ErrTooOld says that the events asked for are no longer kept here, or never
	// were. Start again with SnapshotAndWatch.
	ErrTooOld = errors.New("the requested events are too old; start again with a snapshot")

	// ErrSlow says that a watcher was cut because it did not keep up. Start again
	// with SnapshotAndWatch.
	ErrSlow = errors.New("the watcher fell behind and was disconnected; start again with a snapshot")

	// ErrClosed says that the watcher or its node has been closed.
	ErrClosed = errors.New("watcher closed")

	// ErrCorrupt says that the contents of the data directory are damaged.
	ErrCorrupt = errors.New("data directory is corrupt; restore it from a backup, or move it aside to start the node with no data")

	// ErrNewer says that the data directory was written by a newer version.
	ErrNewer = errors.New("created by a newer version of lpmos")

	// ErrInUse says that another process has the data directory open.
	ErrInUse = errors.New("data directory is in use")

	// ErrStorage says that the node stopped because it could not write its log.
	ErrStorage = errors.New("the node stopped because it cannot write its Raft log; free up space or fix the disk, then restart the node")

	// ErrDuplicate says that the node stopped because another one runs with the same id.
	ErrDuplicate = errors.New("this data directory is a copy")

	// ErrDiverged says that the node stopped because its state differs from the majority's.
	ErrDiverged = errors.New("this node's state diverged from the cluster; restart the node (lpmos up) to resync it")

	// ErrApply says that a committed entry could not be applied, so the node
	// stopped rather than diverge from the others.
	ErrApply = errors.New("the node stopped because it failed to apply a committed log entry")
)

// notReady marks the reason why a command was not taken as an ErrNotReady.
func notReady(why error) error {
	if errors.Is(why, ErrNotReady) || errors.Is(why, ErrNoSpace) || errors.Is(why, ErrUncertain) {
		return why
	}
	return fmt.Errorf("%w: %w", ErrNotReady, why)
}

// uncertain marks the reason why the fate of a command is unknown as an ErrUncertain.
func uncertain(why error) error {
	if errors.Is(why, ErrUncertain) {
		return why
	}
	return fmt.Errorf("%w: %w", ErrUncertain, why)
}

// CutOffError is an ErrCutOff with the way out.
type CutOffError struct {
	Advice string // whole sentences: the cause, the fix, and what still works
}

func (e CutOffError) Unwrap() error { return ErrCutOff }
func (e CutOffError) Error() string {
	return strings.TrimSpace(roster.Disconnected + ". " + e.Advice)
}
