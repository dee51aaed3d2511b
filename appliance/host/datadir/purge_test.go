package datadir

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// The package's script relies on the way that Lock locks.
func TestPurgeSparesARunningNode(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "flock")
	root := t.TempDir()
	script := "rm() { echo deleted; }; getent() { false; }; userdel() { :; }; groupdel() { :; }; systemctl() { :; }\n"
	for _, part := range []string{"common.sh", "postrm.sh"} {
		text, err := os.ReadFile("../packaging/" + part)
		if err != nil {
			t.Fatal(err)
		}
		script += strings.ReplaceAll(string(text), " /", " ./") // every path is below root
	}
	purge := func(want string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "sh", "-c", script, "postrm", "purge")
		cmd.Dir = root
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
			t.Errorf("purge printed %q (%v), want %q", out, err, want)
		}
	}
	purge("deleted")
	lock, err := Lock(root + "/var/lib/lpmos")
	if err != nil {
		t.Fatal(err)
	}
	purge("were kept")
	if err := lock.Close(); err != nil {
		t.Fatal(err)
	}
	purge("deleted")
}
