package osimage

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestOnlyRAID1IsLoadedAtEveryBoot(t *testing.T) {
	dir := t.TempDir()
	err := writeFiles(dir, map[string]string{"conf/modules": "linear\nmultipath\nraid0\nraid1\nraid456\nraid5\nraid6\nraid10\nefivarfs\n"})
	if err != nil {
		t.Fatal(err)
	}
	hook := exec.Command("sh", "-c", raidOnDemand)
	hook.Env = append(os.Environ(), "DESTDIR="+dir)
	if out, err := hook.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	left, err := os.ReadFile(filepath.Join(dir, "conf/modules"))
	if err != nil || string(left) != "raid1\nefivarfs\n" {
		t.Errorf("%q is left: %v", left, err)
	}
}
