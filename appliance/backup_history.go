package appliance

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/lpmos/lpmos/appliance/host/datadir"
	"github.com/lpmos/lpmos/appliance/host/systemd"
	"github.com/lpmos/lpmos/appliance/internal/feed"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/ui/api"
)

// openBackupHistory keeps its file with the log: it describes that cluster, and lpmos restore refuses unknown files
// in the data directory itself.
func (n *node) openBackupHistory() {
	var err error
	n.backups, err = api.OpenBackupHistory(filepath.Join(datadir.Raft(n.cfg.DataDir), "backups.json"))
	if err != nil {
		n.log.Warn("only backups that are still in the audit log will be shown", "err", err)
	}
	n.backups.HasTimer = systemd.BackupTimerIsEnabled
}

// followBackups updates the history whenever any node records a backup.
func (n *node) followBackups(ctx context.Context) error {
	return feed.Follow(ctx, n.member.Node, func(events []fleet.Event) {
		if events != nil && !slices.ContainsFunc(events, func(e fleet.Event) bool { return api.IsBackupRecord(e.Audit) }) {
			return
		}
		var trail []*audit.Record
		n.member.View(func(st *fleet.State) { trail = st.AuditTrail() })
		if err := n.backups.Update(trail); err != nil {
			n.log.Warn("cannot save the time of the last backup", "err", err)
		}
	})
}
