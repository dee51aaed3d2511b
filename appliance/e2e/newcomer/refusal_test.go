package newcomer

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestAHostThatCannotBuildGetsOneSentence(t *testing.T) {
	testkit.Need(t, "/usr/bin/dpkg")
	script := filepath.Join(testkit.Repository(t), "build-deps")
	// go test caches a result by the files that this process has looked at.
	if _, err := os.Stat(script); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ program, script, want string }{
		{"apt-get", "", "requires Debian 12"},
		{"getconf", "echo glibc 2.31", "requires Debian 12"},
		{"uname", "echo riscv64", "requires an x86-64 host"},
		{"id", "echo 1000", "sudo is not installed"},
	} {
		// The host has these programs and no others.
		programs := map[string]string{"apt-get": "echo apt-get was started", "getconf": "echo glibc 2.36", "uname": "echo x86_64", "id": "echo 0"}
		for _, name := range []string{"dirname", "sed", "dpkg"} {
			programs[name] = "PATH=/usr/bin:/bin exec " + name + ` "$@"`
		}
		programs[c.program] = c.script
		dir := t.TempDir()
		for name, script := range programs {
			if script == "" {
				continue
			}
			if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		cmd := exec.Command(script, "run")
		cmd.Env = []string{"PATH=" + dir}
		out, err := cmd.CombinedOutput()
		if err == nil || strings.Count(string(out), "\n") != 1 || !strings.Contains(string(out), c.want) {
			t.Errorf("with another %s: %v\n%s", c.program, err, out)
		}
	}
}
