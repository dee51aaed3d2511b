package doctor

import (
	"context"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/ui/api/client"
)

// staleBackup lets a daily backup fail once. The alert rule in docs/examples uses the same age.
const staleBackup = 50 * time.Hour

// backup only advises, so that the exit code stays as scripts know it.
func (h *Host) backup(ctx context.Context) Finding {
	ctx, cancel := context.WithTimeout(ctx, nodePatience)
	defer cancel()
	status, err := client.AtTheNode(h.Config.DataDir).BackupStatus(ctx)
	if err != nil || !status.Recorded {
		return skip("the node does not report its backups")
	}
	if status.ScheduleProblem != "" {
		return Finding{Verdict: Warn, Advice: true, Reason: "the scheduled backup needs attention: " + status.ScheduleProblem,
			Fix: "fix the cause, and run sudo systemctl start lpmos-backup"}
	}
	if status.Last == nil {
		return Finding{Verdict: Warn, Advice: true, Reason: "the cluster has no backup",
			Fix: "sudo lpmos setup --backup-dir /var/backups/lpmos, or without systemd, lpmos backup FILE"}
	}
	age := h.Now().Sub(status.Last.At)
	found := ok("the last backup was made %s ago", plain.Roughly(age))
	if age > staleBackup {
		found.Verdict, found.Advice = Warn, true
		found.Fix = "run lpmos backup FILE; if backups are scheduled, see journalctl -u lpmos-backup"
	}
	return found
}
