package fleet

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

// runningOn returns the report of machine n, whose OS is on the larger of two disks, and the survey of that OS.
func runningOn(n int) (ReportMachine, SurveyMachine) {
	root, data := disk("ROOT", 960, ownersFiles), disk("DATA", 480, ownersFiles)
	report := rackReport(n, root)
	report.Inventory.Version = wire.InventoryVersion
	report.Inventory.Disks = []wire.Disk{root, data}
	survey := surveyOf(report)
	survey.Inventory.Host = &wire.Host{
		Storage: &wire.HostStorage{Root: wire.RootOnOneDisk, RootSource: "/dev/sda1", RootDisks: []wire.DiskID{root.ID()},
			Mounts: []wire.Mount{{Path: "/srv", Filesystem: "ext4", Disk: data.ID(), Partition: 1}}},
		Network: &wire.HostNetwork{
			Links:    []wire.HostLink{{Name: "eth0", Cards: []string{report.MAC}, Addresses: []string{"192.0.2.9/24", "2001:db8::9/64"}}},
			SSHPorts: []int{2222},
			Session:  &wire.SSHSession{Client: "192.0.2.200", Address: "192.0.2.9", Port: 2222, ReplyLink: "eth0"},
		},
	}
	return report, survey
}

// approvalOverSSH approves an install with no disk setting on a machine that was surveyed.
func (r *rig) approvalOverSSH(machine, task string) CreateBatch {
	r.t.Helper()
	batch := CreateBatch{ID: "b-" + task, Settings: Settings{Image: "debian-12"}, Restart: true, OverSSH: true, Confirm: 1, Reinstall: true, InstallNew: true,
		Plans: []BatchPlan{{MachineID: machine, TaskID: task, PhoneToken: "token-" + task, Power: ChangeRestart, HasData: true}}}
	draft, _, err := r.s.Draft(batch, batch.Plans[0], r.at)
	if err != nil {
		r.t.Fatal(err)
	}
	batch.Plans[0].PlanHash = draft.PlanHash
	return batch
}

func hostInLog(r *rig, do func(Body)) {
	report, survey := runningOn(896)
	report.Inventory.Disks[1].RevokedBootloaders = []wire.RevokedBootloader{{Partition: 1, Path: "EFI/debian/grubx64.efi", Component: "grub", Generation: 4, Required: 5}}
	do(survey)
	do(r.approvalOverSSH("m896", "t896"))
	do(report)
	do(r.start("t896"))
	do(r.advance("t896", wire.StageConfiguring, 95))
	do(r.finish("t896", nil))
}

func TestWhatTheRunningOSKnewLastsUntilItIsReplaced(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	report, survey := runningOn(1)
	r.must(RaiseLevel{Level: Level}, debian(), survey)
	r.must(r.approvalOverSSH("m1", "t1"))
	r.must(report)
	if task := r.task("t1"); task.Status != wire.StatusApproved || task.Plan.Erase.Serial != "ROOT" {
		t.Fatalf("got a task that is %s (%s) for disk %s, want one that is approved for ROOT", task.Status, task.Review, task.Plan.Erase)
	}
	r.must(r.start("t1"))
	r.must(r.advance("t1", wire.StageConfiguring, 95))
	r.must(r.finish("t1", nil))
	if storage := r.machine("m1").Inventory.HostStorage(); storage != nil {
		t.Errorf("got %+v after the install, want nothing of the old OS", storage)
	}
}

func TestOnlyASurveyAtItsLevelStoresAHost(t *testing.T) {
	t.Parallel()
	report, survey := runningOn(1)
	report.Inventory.Host = survey.Inventory.Host
	for level, command := range map[int]Body{LevelPlans: survey, LevelHosts: report} {
		r := newRig(t)
		r.must(RaiseLevel{Level: level}, command)
		if host := r.machine("m1").Inventory.Host; host != nil {
			t.Errorf("%T at level %d stored %+v, want nothing", command, level, host)
		}
	}
}
