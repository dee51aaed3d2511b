//go:build system

package journey

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/lab/sim"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func (r *installerRack) rollOutArgs(more ...string) []string {
	return append([]string{"reinstall", "--select", "*", "--restart", "--at-a-time", "2", "--confirm", fmt.Sprint(r.machines)}, more...)
}

// Once installed, the simulated machines boot their disks first, so each reinstall needs the BMC for two network boots.
//
//tier:no-qemu
func TestInstallersAreRolledOutTwoAtATime(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		layout   lab.Options
		machines int
	}{"one node": {oneNode, 12}, "leader in another region": {threeSites, 4}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newInstallerRack(t, c.layout, c.machines)
			r.leadElsewhere()
			r.installAll()
			r.wantStartsOnEach(1)
			if b := r.newestBatch(); b.Up != c.machines || b.Image != "profile bound" {
				t.Fatalf("the batch has %d machines up with %q, want %d with profile bound", b.Up, b.Image, c.machines)
			}

			// No agent has read what the installers wrote.
			r.wantRefusal("--any-contents", r.rollOutArgs()...)
			if got := r.fleet.mostDown(); got != 0 {
				t.Fatalf("the refused rollout shut down %d machines", got)
			}

			r.run(r.lpmos(r.rollOutArgs("--any-contents", "--wait")...))
			r.wantStartsOnEach(2)
			if got := r.fleet.mostDown(); got != 2 {
				t.Errorf("at most %d machines were down at once, want 2", got)
			}
			for i := range c.machines {
				task, m := r.taskOf(i), r.machineNamed(r.simName(i))
				if task.CameUp == nil || m.Installed == nil || m.Installed.TaskID != task.ID {
					t.Errorf("%s is not installed by its latest task: %s", m.Name, m.PhaseText)
				}
			}
		})
	}
}

// The node's timeout for a first boot is fixed, so this test is idle for 12 minutes.
//
//tier:no-qemu
func TestAnInstallerThatNeverReportsStopsARollout(t *testing.T) {
	t.Parallel()
	r := newInstallerRack(t, oneNode, 12)
	r.installAll()
	const silent = 2
	r.run(r.lpmos("machine", "set", r.simName(silent), "--label", "sim=silent"))
	r.expect(r.lpmos(r.rollOutArgs("--any-contents", "--wait")...), 1,
		r.simName(silent)+": STALLED", "installer-silent", "8 queued")

	if got, want := r.starts(), []int{2, 2, 2, 2, 1, 1, 1, 1, 1, 1, 1, 1}; !slices.Equal(got, want) {
		t.Errorf("the machines started %v installers, want %v", got, want)
	}
	for i := 4; i < r.machines; i++ {
		if r.fleet.count(fmt.Sprintf(" sim%d %s", i, sim.OSStoppedLine)) > 0 {
			t.Errorf("%s was shut down after the silent machine", r.simName(i))
		}
	}
	if task := r.taskOf(silent); task.Status == wire.StatusCompleted || task.CameUp != nil {
		t.Errorf("the silent machine's task is %s, with first boot %+v", task.Status, task.CameUp)
	}
}

//tier:no-qemu
func TestKillingTheLeaderStartsNoInstallerTwice(t *testing.T) {
	t.Parallel()
	inState := func(status wire.Status) func(*installerRack) bool {
		return func(r *installerRack) bool {
			var tasks []task
			r.list("/api/v1/tasks", "tasks", &tasks)
			return slices.ContainsFunc(tasks, func(t task) bool { return t.Status == status || completed(t) })
		}
	}
	printed := func(line string) func(*installerRack) bool {
		return func(r *installerRack) bool { return r.fleet.count(line) > 0 }
	}
	for name, isDue := range map[string]func(*installerRack) bool{
		"at the approval":        inState(wire.StatusApproved),
		"at the first handover":  inState(wire.StatusInstalling),
		"in the first installer": printed(sim.InstallerStartedLine),
		"at the first report":    printed(sim.OSStartedLine),
	} {
		t.Run(name, func(t *testing.T) {
			r := newInstallerRack(t, oneNetwork, 12)
			r.settled()
			leader := r.leader()
			install := r.lpmos("install", "--select", "*", "--profile", "bound", "--confirm", "12")
			r.do(install.Start())
			r.waitEvery(time.Millisecond).Until(t, name, func() bool { return isDue(r) })
			r.do(r.c.KillNode(r.ctx, leader, true))
			_ = install.Wait() // its node may have been the leader
			t.Logf("installers started around the kill: %v", r.starts())
			r.settled()

			for i := range r.machines {
				if r.awaitInstallOrLostHandover(i) {
					t.Logf("the handover of %s was lost", r.simName(i))
					r.startOver(i)
				}
			}
			r.wantStartsOnEach(1)
		})
	}
}

// awaitInstallOrLostHandover allows for a node that dies after the cluster has recorded the handover, and before the
// machine has its kernel. That machine has no OS, so it netboots every few seconds, and must not get the installer.
func (r *installerRack) awaitInstallOrLostHandover(machine int) (isLost bool) {
	const severalNetboots = 45 * time.Second
	r.await(r.simName(machine)+" is installed, or has missed its installer", func() bool {
		task := r.taskOf(machine)
		isLost = task.Status == wire.StatusInstalling && r.starts()[machine] == 0 && time.Since(task.StartedAt) > severalNetboots
		return isLost || task.CameUp != nil
	})
	return isLost
}

// startOver follows the advice for an installer that does not finish.
func (r *installerRack) startOver(machine int) {
	r.t.Helper()
	name := r.simName(machine)
	r.run(r.lpmos("machine", "boot", name, "agent"))
	r.await("the agent's report fails the task", func() bool { return r.taskOf(machine).Status == wire.StatusFailed })
	r.run(r.lpmos("task", "retry", name))
	id := r.taskOf(machine).ID
	planned := r.until(id, "has a plan", func(t task) bool { return t.Status == wire.StatusPendingApproval && t.PlanHash != "" })
	r.mustCall("PUT", "/api/v1/tasks/"+id+"/approve", planned.approval(), nil)
	r.until(id, "comes up", cameUp)
}

//tier:no-qemu
func TestAFailedInstallerIsRetried(t *testing.T) {
	t.Parallel()
	r := newInstallerRack(t, oneNode, 1)
	name := r.simName(0)
	r.run(r.lpmos("machine", "set", name, "--label", "sim=fail"))
	r.run(r.lpmos("install", name, "--profile", "bound", "--confirm", "1"))
	r.await("the installer starts", func() bool { return r.starts()[0] > 0 })
	r.run(r.lpmos("machine", "set", name, "--label", "sim=warn"))
	r.startOver(0)
	r.wantStartsOnEach(2)
}

// wantRefusal runs a command that must fail and name a flag.
func (r *installerRack) wantRefusal(flag string, args ...string) {
	r.t.Helper()
	out, err := r.lpmos(args...).CombinedOutput()
	r.t.Logf("%q\n%s", args, out)
	if err == nil || !strings.Contains(string(out), flag) {
		r.t.Fatalf("got %v, want a refusal that names %s", err, flag)
	}
}

//tier:no-qemu
func TestAnInstallerAndASecondUsedDisk(t *testing.T) {
	t.Parallel()
	r := newInstallerRack(t, oneNode, 1, "--disks", "ssd:99M,hdd:64M:used")
	name, before := r.simName(0), r.diskHash("sim0-2.raw")
	install := []string{"install", name, "--disk", "ssd", "--wait"}
	reinstall := []string{"reinstall", name, "--restart", "--any-contents", "--wait"}

	// The number of disks is right each time, so only the missing flag can be the reason for a refusal.
	r.wantRefusal("--erase-data", append(install, "--profile", "unbound", "--confirm", "2")...)
	r.wantStartsOnEach(0)
	r.run(r.lpmos(append(install, "--profile", "bound", "--confirm", "1")...))
	r.run(r.lpmos(append(reinstall, "--confirm", "1")...))
	r.wantStartsOnEach(2)
	if r.diskHash("sim0-2.raw") != before {
		t.Fatal("the bound installer changed the second disk")
	}

	// The second round shows that an unbound install records its OS on no disk, since it was given none.
	for round, profile := range [][]string{{"--profile", "unbound"}, nil} {
		starts, shutdowns := r.starts()[0], r.fleet.count(sim.OSStoppedLine)
		r.wantRefusal("--erase-data", slices.Concat(reinstall, profile, []string{"--confirm", "2"})...)
		r.wantSecondDiskAsOtherData(1 - round)
		if got := r.fleet.count(sim.OSStoppedLine); got != shutdowns {
			t.Errorf("the refused reinstall shut the machine down")
		}
		r.run(r.lpmos(slices.Concat(reinstall, profile, []string{"--confirm", "2", "--erase-data"})...))
		r.wantStartsOnEach(starts + 1)
	}
}

// wantSecondDiskAsOtherData checks the review of a reinstall with the unbound profile.
func (r *installerRack) wantSecondDiskAsOtherData(osDisks int) {
	r.t.Helper()
	request := types.BatchRequest{Reinstall: true, Restart: true, Settings: fleet.Settings{Profile: "unbound"}}
	request.Select = "*"
	var review types.Review
	r.mustCall("POST", "/api/v1/batches/plan", request, &review)
	row := review.Machines[0]
	if row.OnlyOldOS || len(row.OldSystem) != osDisks || len(row.OtherData) != 2-osDisks || row.OtherData[0].Serial != "SIMD00000B" {
		r.t.Errorf("got the old OS on %v and other data on %v, want %d OS disks and the second disk as other data",
			row.OldSystem, row.OtherData, osDisks)
	}
}

// Without a BMC, nothing makes such a machine netboot after the agent's disk check. It must keep its OS, and the task
// must not count as done, until a person has chosen the network again.
//
//tier:no-qemu
func TestAnInstallerOnAMachineThatBootsItsDiskFirstWithoutABMC(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "ipmitool")
	r := newInstallerRack(t, oneNode, 1)
	name := r.simName(0)
	r.installAll()
	before := r.diskHash("sim0.raw")
	r.run(r.lpmos("machine", "bmc", name, "--delete"))
	bmc, err := r.c.BMC(r.ctx, name)
	r.do(err)
	netbootByHand := func() {
		for _, action := range []string{"power off", "bootdev pxe", "power on"} {
			r.run(r.besideNode(slices.Concat([]string{"ipmitool", "-I", "lanplus", "-C", "3", "-H", strings.TrimPrefix(bmc.Address, "ipmi://"),
				"-U", lab.BMCUser, "-P", lab.BMCPassword, "chassis"}, strings.Fields(action))...))
		}
	}

	r.run(r.lpmos("reinstall", name, "--next-boot", "--any-contents", "--confirm", "1"))
	netbootByHand()
	r.await("the old OS boots after the agent", func() bool { return r.fleet.count(sim.OSStartedLine) == 2 })
	r.wantStartsOnEach(1)
	if task := r.taskOf(0); task.Status != wire.StatusApproved || r.diskHash("sim0.raw") != before {
		t.Fatalf("the task is %s (%s), want it approved and the disk unchanged", task.Status, task.PhaseText)
	}
	r.run(r.lpmos("task", "show", name))

	netbootByHand()
	r.until(r.taskOf(0).ID, "comes up", cameUp)
	r.wantStartsOnEach(2)
}

// Until its OS reports, such a machine has install settings but does not count as installed.
//
//tier:no-qemu
func TestAReinstallIsShownWhileItsInstallerRuns(t *testing.T) {
	t.Parallel()
	r := newInstallerRack(t, oneNode, 1)
	r.installAll()
	r.run(r.lpmos("machine", "set", r.simName(0), "--label", "sim=silent"))
	r.run(r.lpmos(r.rollOutArgs("--any-contents")...))
	r.await("the second installer starts", func() bool { return r.starts()[0] == 2 })
	r.run(r.lpmos("machine", "show", r.simName(0)))
	r.expect(r.lpmos("task", "show", r.simName(0)), 0, "installing")
}
