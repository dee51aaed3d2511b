package systemd

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestTheBackupTimerIsWrittenAndUpgraded(t *testing.T) {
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
	timer := BackupTimer{Program: root + "/lpmos", Dir: root + "/backups", Passphrase: root + "/passphrase", UnitDir: root}
	check(timer.Write())
	passphrase := read(timer.Passphrase)
	check(timer.Write())
	if read(timer.Passphrase) != passphrase {
		t.Error("got a new passphrase, want the one that opens the older backups")
	}
	unit := filepath.Join(root, BackupServiceUnit)
	head, command, _ := strings.Cut(read(unit), "ExecStart=")
	check(os.Symlink("/bin/sh", timer.Program))
	check(os.WriteFile(root+"/backup", []byte(`echo "$LPMOS_BACKUP_KEEP" "$@"`), 0o600))
	run := exec.CommandContext(t.Context(), "sh", "-c", strings.ReplaceAll(command, "$$", "$"))
	run.Dir = root
	out, err := run.Output()
	if want := "14 " + timer.Dir + "/lpmos-2"; err != nil || !strings.HasPrefix(string(out), want) {
		t.Errorf("got %q (%v), want it to start with %q", out, err, want)
	}

	// The unit of version 0.6, with an admin's edits.
	const released = `ExecStart=/bin/sh -c '%[1]s backup %[2]s/lpmos-$$(date -I).age --force --passphrase-file %[3]s'
ExecStart=/bin/sh -c 'rm -f $$(ls %[2]s/lpmos-[0-9][0-9][0-9][0-9]-[0-9][0-9]-[0-9][0-9].age | head -n -30)'
Nice=10
`
	check(os.WriteFile(unit, fmt.Appendf([]byte(head), released, timer.Program, timer.Dir, timer.Passphrase), 0o600))
	want := head + "ExecStart=" + strings.Replace(command, "KEEP=14", "KEEP=30", 1) + "Nice=10\n"
	for range 2 {
		found, err := ReadBackupTimer(root)
		check(err)
		check(found.Upgrade())
		if found != timer || read(unit) != want {
			t.Fatalf("got %+v and\n%s\nwant %+v and\n%s", found, read(unit), timer, want)
		}
	}
	check(os.WriteFile(unit, []byte("[Service]\nExecStart="+command), 0o600))
	if _, err := ReadBackupTimer(root); !errors.Is(err, ErrNoBackupTimer) {
		t.Errorf("got %v for an admin's unit, want ErrNoBackupTimer", err)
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
