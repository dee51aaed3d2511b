package api

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/ui/api/types"
)

// lostChangesLife is how long a restore or a recovery is shown.
const lostChangesLife = 14 * 24 * time.Hour

func (s *Server) reportScheduledBackup(_ context.Context, in *struct{ Body types.ScheduledBackup }) (*nothing, error) {
	s.setScheduleProblem(in.Body.Problem)
	return nil, nil
}

func (s *Server) setScheduleProblem(problem string) {
	if err := s.cfg.Backups.setSchedule(problem); err != nil {
		s.log.Warn("cannot save the result of a backup, so a restart will lose it", "err", err)
	}
}

// scheduleProblem returns what is wrong with this node's scheduled backup, or "".
func (s *Server) scheduleProblem() string {
	problem, isKnown := s.cfg.Backups.scheduleProblem()
	if !isKnown && s.webhooksKnowBackupProblem() {
		return "the last scheduled backup reported a problem; see journalctl -u lpmos-backup"
	}
	return problem
}

// webhooksKnowBackupProblem finds the only trace of a problem that version 0.7.0 kept in memory until the upgrade.
func (s *Server) webhooksKnowBackupProblem() bool {
	var reported []*fleet.ReportedProblem
	s.cfg.Cluster.View(func(st *fleet.State) { reported = fleet.ReportedProblems(st) })
	isOwn := func(key string) bool { return strings.HasPrefix(key, s.cfg.Cluster.ID()+"/") }
	for _, p := range reported {
		if p.Summary.Kind == string(types.ProblemBackup) && !p.Cleared {
			return slices.ContainsFunc(p.Keys, isOwn)
		}
	}
	return false
}

// lostChanges returns the last restore or recovery if it is recent, or nil.
func (s *Server) lostChanges() *types.LostChanges {
	if last := s.lastRestore(); last != nil && s.cfg.Now().Sub(last.At) <= lostChangesLife {
		return last
	}
	return nil
}

// lastRestore returns the latest restore or recovery, or nil.
func (s *Server) lastRestore() *types.LostChanges {
	var trail []*audit.Record
	s.cfg.Cluster.View(func(st *fleet.State) { trail = st.AuditTrail() })
	for _, r := range slices.Backward(trail) {
		if r.Kind != "cluster.epoch_started" {
			continue
		}
		var args struct{ Reason string }
		_ = json.Unmarshal(r.Args, &args) // the time alone is worth showing
		return &types.LostChanges{At: r.At, Reason: args.Reason}
	}
	return nil
}
