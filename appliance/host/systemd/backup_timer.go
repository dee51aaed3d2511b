package systemd

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
)

// The units of scheduled backups.
const (
	BackupServiceUnit = "lpmos-backup.service"
	BackupTimerUnit   = "lpmos-backup.timer"
)

// BackupsKept is the number of daily backups that are kept.
const BackupsKept = 14

// backupMark tells these units from an admin's own. The package's prerm looks for it too.
const backupMark = "# Written by lpmos setup."

// backupService deletes old backups only after a new one has succeeded. It runs as root and without a sandbox,
// because the backup gets the cluster secret from the data directory.
const backupService = backupMark + ` Use systemctl edit to change it.
[Unit]
Description=LPMOS backup
After=lpmos.service
RequiresMountsFor=%[2]s

[Service]
Type=oneshot
TimeoutStartSec=1h
UMask=0077
` + backupCommand

// backupCommand passes --keep in the environment, so that backups continue after a downgrade to a version without it.
const backupCommand = `ExecStart=/usr/bin/env LPMOS_BACKUP_KEEP=%[4]v /bin/sh -c '%[1]s backup %[2]s/lpmos-$$(date -I).age --force --passphrase-file %[3]s'
`

const backupTimer = backupMark + ` Use systemctl edit to change it.
[Unit]
Description=Daily LPMOS backup

[Timer]
OnCalendar=daily
Persistent=true

[Install]
WantedBy=timers.target
`

// plainPath matches the paths that mean the same to systemd and to a shell without quoting.
var plainPath = regexp.MustCompile(`^/[\w./+-]+$`)

// BackupTimer runs lpmos backup every day.
type BackupTimer struct {
	Program    string // lpmos
	Dir        string // of the backups
	Passphrase string // a file, which is created if there is none
	UnitDir    string
}

// Exists reports whether backups are scheduled, by lpmos setup or by hand.
func (t BackupTimer) Exists() bool {
	_, err := os.Stat(filepath.Join(t.UnitDir, BackupTimerUnit))
	return err == nil
}

// Check returns the reason why Write would refuse.
func (t BackupTimer) Check() error {
	for _, path := range []string{t.Program, t.Dir, t.Passphrase} {
		if !plainPath.MatchString(path) {
			return fmt.Errorf("cannot schedule backups with %q: use an absolute path of letters, digits and . _ + -", path)
		}
	}
	for _, unit := range []string{BackupServiceUnit, BackupTimerUnit} {
		file := filepath.Join(t.UnitDir, unit)
		text, err := os.ReadFile(file)
		if err == nil && !bytes.HasPrefix(text, []byte(backupMark)) {
			return fmt.Errorf("cannot schedule backups: %s was not written by lpmos setup; remove it first", file)
		}
	}
	return nil
}

// Write creates the directory, the passphrase and the units. It never replaces a passphrase, which older backups need.
func (t BackupTimer) Write() error {
	if err := t.Check(); err != nil {
		return err
	}
	if err := os.MkdirAll(t.Dir, 0o700); err != nil {
		return err
	}
	if _, err := os.Lstat(t.Passphrase); errors.Is(err, fs.ErrNotExist) {
		if err := os.WriteFile(t.Passphrase, []byte(rand.Text()+"\n"), 0o600); err != nil {
			return err
		}
	}
	service := fmt.Appendf(nil, backupService, t.Program, t.Dir, t.Passphrase, BackupsKept)
	return errors.Join(
		os.WriteFile(filepath.Join(t.UnitDir, BackupServiceUnit), service, 0o644),
		os.WriteFile(filepath.Join(t.UnitDir, BackupTimerUnit), []byte(backupTimer), 0o644))
}

// BackupTimerIsEnabled looks for the link that systemctl enable creates.
func BackupTimerIsEnabled() bool {
	_, err := os.Stat("/etc/systemd/system/timers.target.wants/" + BackupTimerUnit)
	return err == nil
}
