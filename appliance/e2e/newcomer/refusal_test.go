package newcomer

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// buildDeps runs build-deps on a host that has only these programs, given as shell scripts, and basic utilities.
func buildDeps(t *testing.T, purpose string, programs map[string]string) (string, error) {
	t.Helper()
	dir := t.TempDir()
	// In a copy, the script cannot find a Go that was unpacked into build/go.
	for _, name := range []string{"build-deps", "go.mod"} {
		content, err := os.ReadFile(filepath.Join(testkit.Repository(t), name))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	testkit.Need(t, "/bin/bash", "dirname", "sed", "sort")
	for _, name := range []string{"dirname", "sed", "sort"} {
		programs[name] = `PATH=$HOST_PATH; exec ` + name + ` "$@"`
	}
	for name, script := range programs {
		if script == "" {
			continue
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command(filepath.Join(dir, "build-deps"), purpose)
	cmd.Env = []string{"PATH=" + dir, "HOST_PATH=" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestAHostThatCannotBuildGetsOneSentence(t *testing.T) {
	for _, c := range []struct{ program, script, want string }{
		{"apt-get", "", "requires Debian 12"},
		{"getconf", "echo glibc 2.31", "requires Debian 12"},
		{"uname", "echo riscv64", "requires an x86-64 host"},
		{"id", "echo 1000", "sudo is not installed"},
	} {
		programs := map[string]string{"apt-get": "echo apt-get was started", "getconf": "echo glibc 2.36", "uname": "echo x86_64", "id": "echo 0"}
		programs[c.program] = c.script
		out, err := buildDeps(t, "run", programs)
		if err == nil || strings.Count(out, "\n") != 1 || !strings.Contains(out, c.want) {
			t.Errorf("with another %s: %v\n%s", c.program, err, out)
		}
	}
}

func TestTheQuickTestsNeedOnlyARecentGo(t *testing.T) {
	for version, want := range map[string]bool{
		"go1.27.10": true, "go1.27.3 X:nodwarf5": true, "go1.27.3-X:nodwarf5": true, "go1.28rc1": true, "devel go1.29-abcdef": true,
		"go1.9.7": false, "go1.26rc1": false, "go1.26.10": false, "unknown": false,
	} {
		out, err := buildDeps(t, "test", map[string]string{"go": "echo " + version})
		if got := err == nil; got != want {
			t.Errorf("%s is accepted: %t, want %t\n%s", version, got, want, out)
		}
		if !want && !strings.Contains(out, "requires Go") {
			t.Errorf("%s is refused with %q, want a request for a newer Go", version, out)
		}
	}
}

func TestOnlyTheMissingPackagesAreInstalled(t *testing.T) {
	out, err := buildDeps(t, "run", map[string]string{
		"apt-get": "true", "getconf": "echo glibc 2.36", "uname": "echo x86_64", "id": "echo 0", "go": "echo go1.99",
		"env": `echo "$@"`, "dpkg-query": `case $4 in ovmf | iproute2) ;; *) echo installed ;; esac`,
	})
	if want := "--no-remove iproute2 ovmf\n"; err != nil || !strings.HasSuffix(out, want) {
		t.Errorf("got %v and\n%s\nwant it to end with %q", err, out, want)
	}
}
