package api

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// backupAuditTimeout is how long a backup waits for its audit record to commit before the record is deferred.
const backupAuditTimeout = 5 * time.Second

// recordBackup audits a download before it begins, so that aborting it does not hide it. recordFailure, which is
// never nil, keeps it from counting as the last backup.
func (s *Server) recordBackup(ctx context.Context, encrypted bool) (recordFailure func(), err error) {
	caller := auth.CallerOf(ctx)
	note := fleet.NoteBackup{ID: strings.TrimPrefix(s.cfg.NewID(), "t-"), NodeID: s.cfg.Cluster.ID(),
		By: caller.Name, From: caller.From, At: s.cfg.Now(), Encrypted: encrypted}
	if err := s.proposeBackupNote(ctx, note); err != nil {
		return func() {}, err
	}
	return func() {
		note.Failed = true
		if err := s.proposeBackupNote(ctx, note); err != nil {
			s.log.Warn("could not record a failed backup in the audit log", "by", note.By, "reason", err)
		}
	}, nil
}

// proposeBackupNote commits the note, or stores it until the node has quorum again.
func (s *Server) proposeBackupNote(ctx context.Context, note fleet.NoteBackup) error {
	if !s.recordsBackups() {
		return errors.New("not every node has been upgraded yet")
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), backupAuditTimeout)
	defer cancel()
	_, err := s.cfg.Cluster.Propose(ctx, note)
	if err == nil || s.cfg.Defer == nil {
		return err
	}
	note.Offline = errors.Is(err, consensus.ErrCutOff) || !s.cfg.Membership.Status().Quorum
	return s.cfg.Defer(note)
}

func (s *Server) recordsBackups() (records bool) {
	s.cfg.Cluster.View(func(st *fleet.State) { records = st.Level() >= fleet.LevelOf(fleet.NoteBackup{}) })
	return records
}

func (s *Server) backupStatus(context.Context, *struct{}) (*struct{ Body types.BackupStatus }, error) {
	var trail []*audit.Record
	s.cfg.Cluster.View(func(st *fleet.State) { trail = st.AuditTrail() })
	return &struct{ Body types.BackupStatus }{types.BackupStatus{Last: lastBackup(trail), Recorded: s.recordsBackups()}}, nil
}

// lastBackup returns the newest download that did not fail, or nil. Deferred records can be in any order.
func lastBackup(trail []*audit.Record) *types.Backup {
	type download struct {
		ID, Node, By string
		At           time.Time
		Offline      bool
	}
	var downloads []download
	failed := map[string]bool{}
	for _, r := range slices.Backward(trail) {
		d := download{By: r.By}
		if !strings.HasPrefix(r.Kind, "cluster.backup_") || json.Unmarshal(r.Args, &d) != nil {
			continue
		}
		switch r.Kind {
		case "cluster.backup_downloaded":
			downloads = append(downloads, d)
		case "cluster.backup_failed":
			failed[d.ID] = true
		}
	}
	downloads = slices.DeleteFunc(downloads, func(d download) bool { return failed[d.ID] })
	if len(downloads) == 0 {
		return nil
	}
	last := slices.MaxFunc(downloads, func(a, b download) int { return a.At.Compare(b.At) })
	return &types.Backup{At: last.At, By: last.By, Node: last.Node, Unconfirmed: last.Offline}
}
