//go:build linux

package hostcmd

import (
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/backup"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/host/systemd"
	"github.com/lpmos/lpmos/appliance/host/systemd/systemctl"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
)

// prepareUpgrade runs between the installation of a new binary and the restart of the node. The old node writes the
// backup, so the old version can restore it.
func prepareUpgrade(cmd *cobra.Command) error {
	isRunning := systemctl.Booted() && systemctl.Run(cmd.Context(), "is-active") == nil
	timer, err := systemd.ReadBackupTimer(unitDir)
	if errors.Is(err, systemd.ErrNoBackupTimer) {
		if isRunning {
			_, _ = fmt.Fprintf(cli.Notes(cmd), "warning: no backup was made before the upgrade, because %v; "+
				"to schedule backups, run sudo lpmos setup --backup-dir %s\n", err, defaultBackupDir)
		}
		return nil
	}
	if err != nil {
		return err
	}
	err = timer.Upgrade()
	if err == nil && systemctl.Booted() {
		err = systemctl.Command(cmd.Context(), "daemon-reload")
	}
	if !isRunning {
		return err
	}
	return errors.Join(err, backUpBeforeUpgrade(cmd, timer))
}

func backUpBeforeUpgrade(cmd *cobra.Command, timer systemd.BackupTimer) error {
	dataDir, err := config.DataDir(cli.ConfigFile(cmd), serviceEnv)
	if err != nil {
		return err
	}
	name := "before-upgrade-" + time.Now().UTC().Format("2006-01-02-150405") + ".age"
	b := BackupFile{File: filepath.Join(timer.Dir, name), Work: BackupWork,
		Passphrase: func() (backup.Passphrase, error) { return readPassphrase(timer.Passphrase) }}
	b.warn = func(text string) { _, _ = fmt.Fprintln(cli.Notes(cmd), "warning:", text) }
	if _, err := b.Fetch(cmd.Context(), client.AtTheNode(dataDir)); err != nil {
		return fmt.Errorf("no backup was made before the upgrade: %w", err)
	}
	_, _ = fmt.Fprintf(cmd.OutOrStdout(), "Saved %s. Delete it once you no longer need to roll back.\n", b.File)
	return nil
}
