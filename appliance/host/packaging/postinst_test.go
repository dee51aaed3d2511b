package packaging

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// The stubs replace every program that would change the host.
const stubs = `getent() { :; }; install() { :; }; timeout() { echo "ran $*"; }; systemctl() { echo "ran systemctl $*"; }` + "\n"

func TestAnUpgradeRestartsOnlyWithAValidConfiguration(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "sh")
	script := stubs
	for _, part := range []string{"common.sh", "postinst.sh"} {
		text, err := os.ReadFile(part)
		if err != nil {
			t.Fatal(err)
		}
		script += strings.ReplaceAll(string(text), " /", " ./") // every path is below the test's directory
	}
	upgrade := func(argument, check string) string {
		t.Helper()
		withCheck := strings.ReplaceAll(script, "$(/usr/bin/lpmos ", "$(lpmos ")
		cmd := exec.CommandContext(t.Context(), "sh", "-c", "lpmos() { "+check+"; }\n"+withCheck, "postinst", argument)
		cmd.Dir = t.TempDir()
		if err := os.MkdirAll(filepath.Join(cmd.Dir, "run/systemd/system"), 0o700); err != nil {
			t.Fatal(err)
		}
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return string(out)
	}
	for manager, argument := range map[string]string{"dpkg": "configure", "rpm": "2"} {
		if out := upgrade(argument, "true"); !strings.Contains(out, "ran 90 systemctl try-restart") {
			t.Errorf("%s, with a valid file:\n%s", manager, out)
		}
		if out := upgrade(argument, "echo lpmos.yaml:3:5 >&2; false"); strings.Contains(out, "ran ") || !strings.Contains(out, "lpmos.yaml:3:5") {
			t.Errorf("%s, with a refused file:\n%s", manager, out)
		}
	}
}
