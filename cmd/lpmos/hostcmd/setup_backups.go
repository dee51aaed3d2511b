//go:build linux

package hostcmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/host/systemd"
	"github.com/lpmos/lpmos/appliance/host/systemd/systemctl"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
)

const (
	defaultBackupDir = "/var/backups/lpmos"
	unitDir          = "/etc/systemd/system"
)

// backupTimerFor returns the timer that writes to dir.
func backupTimerFor(dir string) systemd.BackupTimer {
	program, _ := os.Executable() // Check refuses an empty path
	return systemd.BackupTimer{Program: program, Dir: filepath.Clean(dir), UnitDir: unitDir,
		Passphrase: filepath.Join(filepath.Dir(cli.DefaultConfig), "passphrase")}
}

// checkBackupDir refuses a directory that is lost together with the node's data, or that the timer cannot use.
func checkBackupDir(cmd *cobra.Command, dir string) error {
	dataDir, err := config.DataDir(cli.ConfigFile(cmd), serviceEnv)
	if err != nil {
		return err
	}
	timer := backupTimerFor(dir)
	if strings.HasPrefix(timer.Dir+"/", filepath.Clean(dataDir)+"/") {
		return fmt.Errorf("cannot schedule backups inside the data directory %s; choose another directory", dataDir)
	}
	return timer.Check()
}

// whetherToBackUp asks about the daily backup.
func (a asker) whetherToBackUp(ctx context.Context) bool {
	_, _ = fmt.Fprint(a.out, "\nWithout a backup, a disk failure on this host loses all machine records.\n")
	return a.yesOrNo(ctx, "Back up to "+defaultBackupDir+" every day (recommended)?")
}

// scheduleBackups starts the timer, and makes the first backup to show that it works. It does nothing if dir is empty.
func scheduleBackups(cmd *cobra.Command, dir string) error {
	if dir == "" {
		return nil
	}
	timer := backupTimerFor(dir)
	if err := timer.Write(); err != nil {
		return &cli.Hinted{Err: fmt.Errorf("the node is running, but backups are not scheduled: %w", err),
			Hint: "fix this and run sudo lpmos setup --backup-dir " + dir}
	}
	dataDir, err := config.DataDir(cli.ConfigFile(cmd), serviceEnv)
	if err != nil {
		return err
	}
	defer func() { // the timer's own output goes to the journal
		status, err := client.AtTheNode(dataDir).BackupStatus(cmd.Context())
		if err == nil && status.ScheduleProblem != "" {
			_, _ = fmt.Fprintln(cli.Notes(cmd), "warning: backup timer:", status.ScheduleProblem)
		}
	}()
	for _, args := range [][]string{{"daemon-reload"}, {"enable", "--now", systemd.BackupTimerUnit}, {"start", systemd.BackupServiceUnit}} {
		if err := systemctl.Command(cmd.Context(), args...); err != nil {
			return &cli.Hinted{Err: fmt.Errorf("the node is running, but the first backup failed: %w", err),
				Hint: "see journalctl -u lpmos-backup for details"}
		}
	}
	_, _ = fmt.Fprintf(cmd.OutOrStdout(), "The first backup is in %s.\n"+
		"A backup is made every day, and the newest %d are kept. Unless that directory is\n"+
		"mounted from another host, copy it off this host regularly.\n\n"+
		"A restore also needs these. Copy them off this host now, apart from the backups:\n\n"+
		"  %-29s decrypts the backups, with all secrets in them\n"+
		"  %-29s the node's configuration\n"+
		"  %-29s backups do not contain them\n\n",
		timer.Dir, systemd.BackupsKept, timer.Passphrase, cli.DefaultConfig,
		"your image files")
	return nil
}
