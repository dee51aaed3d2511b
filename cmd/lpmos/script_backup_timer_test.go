//go:build linux

package main

import (
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lpmos/lpmos/appliance/host/systemd"
)

// backupTimer is "backup-timer DIR PASSPHRASE-FILE". It writes the units of the daily backup, and runs their command.
func backupTimer(ts *testscript.TestScript, _ bool, args []string) {
	program, err := exec.LookPath("lpmos")
	ts.Check(err)
	timer := systemd.BackupTimer{Program: program, Dir: ts.MkAbs(args[0]), Passphrase: ts.MkAbs(args[1]), UnitDir: ts.MkAbs(".")}
	ts.Check(timer.Write())
	_, service, _ := strings.Cut(ts.ReadFile(filepath.Join(timer.UnitDir, systemd.BackupServiceUnit)), "[Service]\n")
	for line := range strings.Lines(service) {
		switch key, value, _ := strings.Cut(line, "="); key {
		case "ExecStart":
			ts.Check(ts.Exec("sh", "-c", strings.ReplaceAll(value, "$$", "$")))
		case "Type", "TimeoutStartSec", "UMask":
		default:
			ts.Fatalf("check that the service can still read the cluster secret with %s, and list it here", key)
		}
	}
}
