package systemd

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"github.com/lpmos/lpmos/agent/plain/atomicfile"
)

// backupCall matches the program, the directory and the passphrase file in the units of all versions.
const backupCall = `/bin/sh -c '(\S+) backup (\S+)/lpmos-\$\$\(date -I\)\.age --force --passphrase-file (\S+)'\n`

// ErrNoBackupTimer means that backups are not scheduled, or that an admin has written or rewritten the command.
var ErrNoBackupTimer = errors.New("this host has no backup timer as written by lpmos setup")

// ReadBackupTimer returns the timer that lpmos setup has written to unitDir.
func ReadBackupTimer(unitDir string) (BackupTimer, error) {
	text, err := os.ReadFile(filepath.Join(unitDir, BackupServiceUnit))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return BackupTimer{}, err
	}
	found := regexp.MustCompile(`(?m)^ExecStart=.*` + backupCall).FindStringSubmatch(string(text))
	if found == nil || !bytes.HasPrefix(text, []byte(backupMark)) {
		return BackupTimer{}, ErrNoBackupTimer
	}
	return BackupTimer{Program: found[1], Dir: found[2], Passphrase: found[3], UnitDir: unitDir}, nil
}

// Upgrade replaces the commands of version 0.6, which pruned by name alone. It keeps the number of backups and all
// other lines, which an admin may have edited.
func (t BackupTimer) Upgrade() error {
	file := filepath.Join(t.UnitDir, BackupServiceUnit)
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	const prune = `ExecStart=/bin/sh -c 'rm -f \$\$\(ls \S+ \| head -n -(\d+)\)'\n`
	old := regexp.MustCompile(`(?m)^ExecStart=` + backupCall + prune).FindSubmatch(text)
	if old == nil {
		return nil
	}
	command := fmt.Appendf(nil, backupCommand, old[1], old[2], old[3], string(old[4]))
	return atomicfile.Write(file, bytes.Replace(text, old[0], command, 1), 0o644)
}
