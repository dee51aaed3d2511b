//go:build system

package journey

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Preparing an image changes its digest and keeps its UUIDs, so an install of the original on a third disk would
// start in place of the mirror. The agent boots three times, and Debian once.
//
//tier:full-debian
func TestMirrorBesideAnOldInstallOfItsImage(t *testing.T) {
	t.Parallel()
	s, disks := newMirrored(t, lab.Options{Firmware: []string{"uefi"}}, builtImage(t, "cloud-ready"), 3<<30, 2<<30, 2<<30)
	old := disks[0].Serial
	s.importImage("original", builtImage(t, "cloud"))
	s.until(s.approveBy("install", s.id, "--image", "original", "--disk", old, "--ssh-keys", s.key.file+".pub", "--confirm", "1"), "completes", completed)
	s.do(s.c.PowerOff(s.ctx, s.name))

	wantRefusal := func(by, said string) {
		t.Helper()
		said = strings.Join(strings.Fields(said), " ")
		if !strings.Contains(said, "disk "+old+" has UUID=") || !strings.Contains(said, "--disk "+old+" --method quick") {
			t.Fatalf("by %s, the plan has not stopped for disk %s: %s", by, old, said)
		}
	}
	// Without the rule, the mirror would replace the old install.
	s.run(s.lpmos("preset", "add", "mirror", "--image", "debian", "--mirror", "--disk", "smallest", "--ssh-keys", s.key.file+".pub"))
	review, err := s.lpmos("install", s.id, "--preset", "mirror", "--restart", "--dry-run").CombinedOutput()
	if err == nil {
		t.Errorf("the review in advance succeeds:\n%s", review)
	}
	wantRefusal("the record of the install", string(review))

	stopped := s.taskFromPreset(s.mac, "mirror", "web-1")
	s.powerOn(s.name)
	stopped = s.until(stopped.ID, "gets a new report", func(t task) bool { return t.ReportedAt.After(stopped.ReportedAt) })
	wantRefusal("the agent's report", stopped.Problem)
	s.do(s.c.PowerOff(s.ctx, s.name)) // without a task it would start the old system
	s.run(s.lpmos("task", "cancel", stopped.ID))

	erase := s.approveBy("machine", "erase", s.id, "--disk", old, "--method", "quick", "--restart", "--confirm", "1")
	s.powerOn(s.name)
	s.until(erase, "completes", completed)
	s.awaitFirstBoot(s.approveBy("install", s.id, "--preset", "mirror", "--confirm", "2"))
	s.checkArrays(cloudMounts)
	s.expect("echo $(lsblk -sno SERIAL /dev/md/root | sort)", disks[1].Serial+" "+disks[2].Serial)
	s.awaitStorage(types.StorageWhole)
}
