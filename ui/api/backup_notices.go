package api

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	// scheduleReportLife ends the last report of a daily timer that was removed.
	scheduleReportLife = 50 * time.Hour
	// lostChangesLife is how long a restore or a recovery is shown.
	lostChangesLife = 14 * 24 * time.Hour
)

// scheduleReport is the result of the last scheduled backup. It is not stored, because every run reports again.
type scheduleReport struct {
	mu      sync.Mutex
	problem string
	at      time.Time
}

func (r *scheduleReport) current(now time.Time) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.at) > scheduleReportLife {
		return ""
	}
	return r.problem
}

func (s *Server) reportScheduledBackup(_ context.Context, in *struct{ Body types.ScheduledBackup }) (*nothing, error) {
	s.scheduled.mu.Lock()
	defer s.scheduled.mu.Unlock()
	s.scheduled.problem = in.Body.Problem
	s.scheduled.at = s.cfg.Now()
	return nil, nil
}

// lostChanges returns the last restore or recovery if it is recent, or nil.
func (s *Server) lostChanges() *types.LostChanges {
	var trail []*audit.Record
	s.cfg.Cluster.View(func(st *fleet.State) { trail = st.AuditTrail() })
	for _, r := range slices.Backward(trail) {
		if r.Kind != "cluster.epoch_started" || s.cfg.Now().Sub(r.At) > lostChangesLife {
			continue
		}
		var args struct{ Reason string }
		_ = json.Unmarshal(r.Args, &args) // the time alone is worth showing
		return &types.LostChanges{At: r.At, Reason: args.Reason}
	}
	return nil
}
