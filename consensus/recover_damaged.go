package consensus

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
)

// ErrNothingLost means that a directory has not lost entries of which it had the only copy.
var ErrNothingLost = errors.New("no log entries were lost")

// Damaged is a cluster's only node, stopped, that has lost entries. It locks the directory until it is closed.
type Damaged struct {
	Node string // id
	Loss

	dir     *dataDir
	log     *slog.Logger
	salvage *salvage
}

// OpenDamaged reads what is left, and changes nothing. It returns ErrNothingLost if the node has peers, or can start.
func OpenDamaged(path string, log *slog.Logger) (*Damaged, error) {
	if _, err := os.Stat(filepath.Join(path, idFile)); err != nil {
		return nil, ErrNothingLost
	}
	d, err := openDir(path, "")
	if err != nil {
		return nil, err
	}
	s, err := readLoss(d, log)
	if err != nil {
		return nil, errors.Join(err, d.close())
	}
	return &Damaged{Node: d.id, Loss: s.loss, dir: d, log: log, salvage: s}, nil
}

func readLoss(d *dataDir, log *slog.Logger) (*salvage, error) {
	if len(d.rememberedPeers()) > 0 {
		return nil, ErrNothingLost
	}
	k, damage := openAlone(d, func() (*disk, error) { return openLog(d, log, true) })
	if damage == nil {
		return nil, errors.Join(ErrNothingLost, k.bolt.Close())
	}
	if !errors.Is(damage, ErrCorrupt) {
		return nil, damage
	}
	s, err := readSalvage(d, damage)
	if err == nil && s.complete {
		return nil, ErrRepairsItself
	}
	return s, err
}

// ErrRepairsItself means that the damage has cost no entry, so that the next start repairs it.
var ErrRepairsItself = errors.New("the Raft log is damaged, but no entries were lost, and the node repairs it when it starts")

// Recover keeps everything before the damage, and returns the folder that has the damaged files. At its next start the
// node begins a new epoch, as after a restore, because the lost entries may have used approvals or revoked tokens.
func (d *Damaged) Recover(by string) (aside string, err error) {
	reason := "the Raft log was damaged, and " + d.Describe() + " were lost"
	if err := d.dir.scheduleEpoch(newEpoch{By: by, Reason: reason}); err != nil {
		return "", fmt.Errorf("recover: %w", err)
	}
	d.salvage.index = jumpFrom(d.salvage.index)
	aside, err = d.salvage.rebuild(d.dir, d.log)
	if err != nil {
		return "", fmt.Errorf("recover: %w", err)
	}
	return aside, nil
}

// Close unlocks the directory.
func (d *Damaged) Close() error { return d.dir.close() }
