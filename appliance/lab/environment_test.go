package lab

import (
	"slices"
	"strings"
	"testing"
)

func TestNodesInheritNothingOfTheRealNode(t *testing.T) {
	for _, name := range []string{"LPMOS_DATA_DIR", "LPMOS_CONFIG", "LPMOS_INTERFACES", "LPMOS_NODE", "LPMOS_TOKEN"} {
		t.Setenv(name, "real")
	}
	t.Setenv("LPMOS_BOOT_IMAGE", "boot.zip")
	seen := askNode(t, testRack(t, Options{StartOff: true}).URL())
	ours := slices.DeleteFunc(seen.Env, func(v string) bool { return !strings.HasPrefix(v, "LPMOS_") })
	if !slices.Equal(ours, []string{"LPMOS_BOOT_IMAGE=boot.zip"}) {
		t.Errorf("the rack's node has %q, want the boot image only", ours)
	}
}
