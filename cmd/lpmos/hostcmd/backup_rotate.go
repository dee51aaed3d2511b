package hostcmd

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/backup"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// fetchAndRotate is Fetch if keep is empty. Otherwise, it also deletes old backups, and reports a problem to the
// node, because nobody reads a timer's output. Any complete backup ends that problem.
func (b BackupFile) fetchAndRotate(cmd *cobra.Command, c *client.Client, keep string) (backup.Info, error) {
	var warnings []string
	b.warn = func(text string) {
		warnings = append(warnings, text)
		_, _ = fmt.Fprintln(cli.Notes(cmd), "warning:", text)
	}
	if keep == "" {
		info, err := b.Fetch(cmd.Context(), c)
		if err == nil {
			reportResult(cmd.Context(), c, strings.Join(warnings, "; "))
		}
		return info, err
	}
	count, err := strconv.Atoi(keep)
	if err != nil || count < 1 {
		return backup.Info{}, &cli.UsageError{Err: fmt.Errorf("invalid number of backups to keep %q; use 1 or more", keep)}
	}
	info, problem, err := b.rotate(cmd.Context(), c, count)
	if err != nil {
		warnings = []string{"failed: " + strings.ReplaceAll(err.Error(), "\n", "; ")}
	} else if problem != "" {
		b.warn(problem)
	}
	reportResult(cmd.Context(), c, strings.Join(warnings, "; "))
	return info, err
}

func reportResult(ctx context.Context, c *client.Client, problem string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportTimeout)
	defer cancel()
	_ = c.ReportScheduledBackup(ctx, types.ScheduledBackup{Problem: fmt.Sprintf("%.1000s", problem)}) // the node may be down
}

func (b BackupFile) rotate(ctx context.Context, c *client.Client, keep int) (info backup.Info, warning string, err error) {
	passphrase, err := b.Passphrase()
	if err != nil {
		return info, "", err
	}
	rotation := backup.Rotation{File: b.File, Passphrase: passphrase, Keep: keep}
	b.Passphrase = func() (backup.Passphrase, error) { return passphrase, nil }
	b.beforeRename = rotation.ProtectExisting
	info, err = b.Fetch(ctx, c)
	if err != nil {
		return info, "", err
	}
	warning, err = rotation.Prune(info)
	return info, warning, err
}
