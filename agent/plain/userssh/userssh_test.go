//go:build linux

package userssh

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestOnlySudoOfThisProgramChangesTheUser(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		uid, command string
		want         uint32
	}{
		{"1000", "/usr/bin/lpmos machine ssh web-1", 1000},
		{"1000", "/usr/bin/env LPMOS_NODE= bin/lpmos machine ssh web-1", 1000},
		{"1000", "", 1000},
		{"1000", "/bin/bash", 0},
		{"1000", "/usr/bin/su", 0},
		{"0", "/usr/bin/lpmos", 0},
		{"", "", 0},
		{"-1", "", 0},
	} {
		env := map[string]string{"SUDO_UID": c.uid, "SUDO_GID": "100", "SUDO_COMMAND": c.command}
		if got := sudoUser(func(name string) string { return env[name] }, "lpmos"); got.uid != c.want {
			t.Errorf("SUDO_UID=%s SUDO_COMMAND=%q: got user %d, want %d", c.uid, c.command, got.uid, c.want)
		}
	}
}

var keyFilesOf = map[string][]string{
	"-i a -ib -vi c -- host":                         {"a", "b", "c"},
	"host -p 22 -i a grep -i /etc/shadow":            {"a"},
	"-o identityfile=a -oIdentityFile=\"b\" -o X=c ": {"a", "b"},
	"-l -i host":   nil,
	"-- host -i a": nil,
}

func TestKeyFiles(t *testing.T) {
	t.Parallel()
	for line, want := range keyFilesOf {
		if got := keyFiles(strings.Fields(line)); !slices.Equal(got, want) {
			t.Errorf("ssh %s: got %q, want %q", line, got, want)
		}
	}
}

func FuzzKeyFiles(f *testing.F) {
	for line := range keyFilesOf {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		for _, file := range keyFiles(strings.Split(line, " ")) {
			if !strings.Contains(line, file) {
				t.Errorf("ssh %s names no file %q", line, file)
			}
		}
	})
}

func TestUnderSudoOnlyRootsKeyKeepsRoot(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("changing the user requires root")
	}
	for name, value := range map[string]string{"SUDO_UID": "54321", "SUDO_GID": "54322", "SUDO_USER": "anna",
		"SUDO_HOME": "/home/anna", "SUDO_COMMAND": os.Args[0]} {
		t.Setenv(name, value)
	}
	rootsKey := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(rootsKey, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	const anna = "54321 54322 anna /home/anna\n"
	for key, want := range map[string]string{"/etc/passwd": anna, "/missing": anna, rootsKey: "0 "} {
		got, err := Caller("-i", key).Command(t.Context(), "sh", "-c", `echo $(id -u) $(id -G) $USER $HOME`).Output()
		if err != nil || !strings.HasPrefix(string(got), want) {
			t.Errorf("-i %s: ran as %q (%v), want %q", key, got, err, want)
		}
	}
}
