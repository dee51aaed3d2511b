package systemd

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestTheBackupTimerKeepsTheNewestBackupsAndOtherFiles(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "/bin/true")
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	read := func(file string) string {
		text, err := os.ReadFile(file)
		check(err)
		return string(text)
	}
	root := t.TempDir()
	timer := BackupTimer{Program: "/bin/true", Dir: root + "/backups", Passphrase: root + "/passphrase", UnitDir: root}
	check(timer.Write())
	passphrase := read(timer.Passphrase)
	check(timer.Write())
	if read(timer.Passphrase) != passphrase {
		t.Error("got a new passphrase, want the one that opens the older backups")
	}
	check(os.WriteFile(timer.Dir+"/lpmos-0-by-hand.age", nil, 0o600))
	for day := 1; day <= BackupsKept+2; day++ {
		check(os.WriteFile(fmt.Sprintf("%s/lpmos-2027-01-%02d.age", timer.Dir, day), nil, 0o600))
	}
	for line := range strings.Lines(read(filepath.Join(root, BackupServiceUnit))) {
		if command, is := strings.CutPrefix(line, "ExecStart="); is {
			check(exec.CommandContext(t.Context(), "sh", "-c", strings.ReplaceAll(command, "$$", "$")).Run())
		}
	}
	left, err := os.ReadDir(timer.Dir)
	if err != nil || len(left) != BackupsKept+1 || left[1].Name() != "lpmos-2027-01-03.age" {
		t.Errorf("got %v (%v), want the other file and the backups from January 3", left, err)
	}
}

func TestTheBackupTimerRefusesOddPathsAndAnAdminsUnits(t *testing.T) {
	t.Parallel()
	timer := BackupTimer{Program: "/usr/bin/lpmos", Passphrase: "/etc/lpmos/passphrase", UnitDir: t.TempDir()}
	for _, dir := range []string{"", "/", "backups", "/my backups", "/a'b", "/a%h", "/a$b", "/a\\nb", "/a*"} {
		timer.Dir = dir
		if timer.Check() == nil {
			t.Errorf("%q: got no error, want a refusal", dir)
		}
	}
	timer.Dir = "/mnt/backup"
	if err := os.WriteFile(filepath.Join(timer.UnitDir, BackupTimerUnit), []byte("[Timer]"), 0o600); err != nil {
		t.Fatal(err)
	}
	if timer.Check() == nil {
		t.Error("got no error, want the admin's timer left alone")
	}
}
