package sim

import (
	"os"
	"testing"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/netboot/pxeclient"
)

func TestAVolumeIsADiskFromTheNextBootUntilItIsDeleted(t *testing.T) {
	m := &machine{r: &run{Options: Options{Dir: t.TempDir()}}, n: 1, hw: newHardware(1, macA, pxeclient.UEFI, nil)}
	config := bmcsim.Config{Host: &bmcsim.IdleHost{}}
	m.addRAID(&config)
	expectDisks := func(when string, want int) {
		t.Helper()
		inv := m.hw.collect()
		warnings := planner.DiskWarnings(&planning.Machine{Inventory: &inv})
		if len(m.hw.files) != want || len(inv.Disks) != want+1 || len(warnings) != 1-want {
			t.Fatalf("%s: got disks %+v and warnings %v, want %d and the virtual CD", when, inv.Disks, warnings, want)
		}
	}
	bmcsim.New(config)
	m.attachVolumes()
	expectDisks("without volumes", 0)

	config.RAID.Volumes = []bmcsim.Volume{{Level: "1", Bays: []int{0, 1}}}
	volume := bmcsim.New(config).Storage().Volumes[0]
	expectDisks("before the next boot", 0)
	m.attachVolumes()
	expectDisks("after the boot", 1)
	disk := m.hw.look()[0]
	if disk.WWN != "naa."+volume.WWN || disk.SizeBytes != volume.Bytes || !disk.Contents.Blank() {
		t.Errorf("got disk %+v for volume %+v", disk, volume)
	}
	if got := FirstUnused(m.r.Dir, 0, 9); got != 2 {
		t.Errorf("the next fleet starts at %d, want 2", got)
	}

	m.plan.Erase = planning.PlanDisk(disk)
	m.homes = []string{"installed"}
	m.attachVolumes()
	if !m.hasSystem() {
		t.Error("a reboot has lost the OS")
	}

	config.RAID.OnChange(nil)
	if m.hw.look()[0].Contents.Unreadable == "" {
		t.Error("a deleted volume can still be read")
	}
	m.attachVolumes()
	expectDisks("after the deletion", 0)
	if files, _ := os.ReadDir(m.r.Dir); len(files) != 1 || m.hasSystem() {
		t.Errorf("got files %v and an OS (%v), want only the bytes that stay on the drives", files, m.hasSystem())
	}
}
