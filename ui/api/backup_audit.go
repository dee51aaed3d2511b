package api

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// backupAuditTimeout is how long a backup waits for its audit record to commit before the record is deferred.
const backupAuditTimeout = 5 * time.Second

func (s *Server) newBackupID() string { return strings.TrimPrefix(s.cfg.NewID(), "t-") }

// recordBackup audits a download before it begins, so that aborting it does not hide it. recordFailure, which is
// never nil, keeps it from counting as the last backup.
func (s *Server) recordBackup(ctx context.Context, id string, began time.Time, encrypted bool) (recordFailure func(), err error) {
	caller := auth.CallerOf(ctx)
	note := fleet.NoteBackup{ID: id, NodeID: s.cfg.Cluster.ID(),
		By: caller.Name, From: caller.From, At: began, Encrypted: encrypted}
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

// reportFailedBackup does not look the download up, because its own record may still be waiting for quorum.
func (s *Server) reportFailedBackup(ctx context.Context, in *struct{ Body types.BackupFailure }) (*nothing, error) {
	if s.cfg.Membership == nil {
		return nil, errNoCluster()
	}
	caller := auth.CallerOf(ctx)
	return nil, s.proposeBackupNote(ctx, fleet.NoteBackup{ID: in.Body.ID, NodeID: s.cfg.Cluster.ID(),
		By: caller.Name, From: caller.From, At: s.cfg.Now(), Failed: true})
}

// proposeBackupNote commits the note, or stores it until the node has quorum again.
func (s *Server) proposeBackupNote(ctx context.Context, note fleet.NoteBackup) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), backupAuditTimeout)
	defer cancel()
	_, err := s.cfg.Cluster.Propose(ctx, note)
	if err == nil || s.cfg.Defer == nil {
		return err
	}
	note.Offline = errors.Is(err, consensus.ErrCutOff) || !s.cfg.Membership.Status().Quorum
	return s.cfg.Defer(note)
}

func (s *Server) backupStatus(context.Context, *struct{}) (*struct{ Body types.BackupStatus }, error) {
	status := types.BackupStatus{Last: LastBackup(s.cfg), Recorded: true, NewRecoveryKeys: s.keysWithoutBackup()}
	status.ScheduleProblem = s.scheduleProblem()
	status.LostChanges = s.lostChanges()
	if status.Last != nil {
		status.AgeSeconds = new(max(0, int64(s.cfg.Now().Sub(status.Last.At).Seconds())))
	}
	return &struct{ Body types.BackupStatus }{status}, nil
}
