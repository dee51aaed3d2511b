//go:build linux

package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"

	"github.com/lpmos/lpmos/appliance/host/datadir"
	"github.com/lpmos/lpmos/consensus"
)

// Recover lets a node continue alone after its cluster has permanently lost its majority, or after damage has cost a
// cluster's only node some of its log. With Force, it also applies the rules of a restore to an only node that was
// rolled back.
type Recover struct {
	DataDir string
	Force   bool // even if another node of the cluster answers, or there is no other node
	By      string
	// Confirm is shown what will be lost, and returns an error to cancel.
	Confirm func(s *consensus.Survivor) error
	// ConfirmDamage does the same for a damaged log, and MovedAside is told where the damaged files are now.
	ConfirmDamage func(d *consensus.Damaged) error
	MovedAside    func(folder string)
	Log           *slog.Logger
}

// ErrAlone means that the node is the only member, so there is nothing to recover.
var ErrAlone = errors.New("is already a single-node cluster; nothing was changed")

// Run makes the node a cluster of its own. The node must have stopped, and starts
// as usual afterwards.
func (r Recover) Run(ctx context.Context) (nodeID string, index uint64, err error) {
	if _, err := os.Stat(r.DataDir); errors.Is(err, fs.ErrNotExist) {
		return "", 0, fmt.Errorf("data directory: %w", err)
	}
	giveBack := datadir.KeepOwner(r.DataDir)
	dir, err := datadir.Lock(r.DataDir)
	if err != nil {
		return "", 0, err
	}
	defer dir.Close()
	defer func() { err = errors.Join(err, giveBack()) }()
	damaged, err := consensus.OpenDamaged(datadir.Raft(r.DataDir), r.Log)
	if err == nil {
		return damaged.Node, damaged.Kept, errors.Join(r.recoverDamaged(damaged), damaged.Close())
	}
	if !errors.Is(err, consensus.ErrNothingLost) {
		return "", 0, err
	}
	s, err := consensus.OpenSurvivor(datadir.Raft(r.DataDir), r.Log)
	if err != nil {
		return "", 0, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	isAlone := len(s.Others()) == 0
	if isAlone && !r.Force {
		return "", 0, fmt.Errorf("node %s %w", s.Node, ErrAlone)
	}
	if !r.Force {
		err := checkGone(ctx, s.Others(), "other cluster nodes are still running", "start the remaining nodes and remove the lost ones with lpmos node remove")
		if err != nil {
			return "", 0, err
		}
	}
	if err := r.Confirm(s); err != nil {
		return "", 0, err
	}
	if isAlone {
		reason := "the node was rolled back to its state of " + s.LastAt.UTC().Format("2006-01-02 15:04:05 MST")
		return s.Node, s.Last, s.ScheduleEpoch(r.By, reason)
	}
	err = s.Recover(r.By, fmt.Sprintf("quorum was lost, and node %s was recovered as a single-node cluster from log entry %d", s.Node, s.Last))
	return s.Node, s.Last, err
}

func (r Recover) recoverDamaged(d *consensus.Damaged) error {
	if err := r.ConfirmDamage(d); err != nil {
		return err
	}
	// The lost entries may have added images. They may also have raised the epoch, whose number is then used again.
	if err := os.RemoveAll(datadir.KnownImages(r.DataDir)); err != nil {
		return err
	}
	folder, err := d.Recover(r.By)
	if err == nil && folder != "" {
		r.MovedAside(folder)
	}
	return err
}
