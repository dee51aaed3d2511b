//go:build system

package journey

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images/imagetest"
	"github.com/lpmos/lpmos/ui/api/types"
)

// simulatedUserData tells a simulated OS what to do at its first boot.
func simulatedUserData(behavior string) string {
	return "#cloud-config\n# lpmos-sim: " + behavior + "\ntimezone: UTC\n"
}

func (r *rack) userDataFile(behavior string) string {
	name := filepath.Join(r.t.TempDir(), "user-data")
	r.do(os.WriteFile(name, []byte(simulatedUserData(behavior)), 0o600))
	return name
}

//tier:no-qemu
func TestARolloutFollowsUserData(t *testing.T) {
	t.Parallel()
	for name, layout := range map[string]lab.Options{"one node": oneNode, "three nodes": oneNetwork} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := lendingRack(t, layout, 3)
			image := filepath.Join(t.TempDir(), "ready.raw")
			r.do(os.WriteFile(image, imagetest.Ready(t, nil), 0o600))
			r.importImage("ready", image)
			r.run(r.lpmos("policy", "set", "--cap", "100", "--power-gap", "0"))
			r.run(r.lpmos("install", "--select", "*", "--image", "ready", "--ssh-keys", newKey(t).file+".pub", "--confirm", "3", "--wait"))
			rollOut := func(behavior string, code int, texts ...string) {
				r.expect(r.lpmos("reinstall", "--select", "*", "--user-data", r.userDataFile(behavior),
					"--restart", "--erase-data", "--at-a-time", "1", "--confirm", "3", "--wait"), code, texts...)
			}

			rollOut("slow=15s,warn", 0)
			var slow types.Batch
			r.mustCall("GET", "/api/v1/batches/"+r.newestBatch().ID, nil, &slow)
			r.wantOneAfterTheOther(slow)

			rollOut("fail", 1, "its user data failed", "/var/log/cloud-init-output.log")
			r.awaitStop(string(fleet.StopUserDataFailed))
			r.expect(r.lpmos("status"), 0, "USER_DATA", "user data failed in ")
			for _, item := range slow.Machines[1:] {
				m := r.machineNamed(item.MachineID)
				if m.Installed.TaskID != item.TaskID || m.Unfinished || m.Power.State != fleet.PowerOn {
					t.Errorf("%s no longer runs its OS: %s", m.Name, m.PhaseText)
				}
			}
		})
	}
}

//tier:no-qemu
func TestThePrintedAdviceCorrectsTheUserDataOfARollout(t *testing.T) {
	t.Parallel()
	r := lendingRack(t, oneNode, 3)
	image := filepath.Join(t.TempDir(), "ready.raw")
	r.do(os.WriteFile(image, imagetest.Ready(t, nil), 0o600))
	r.importImage("ready", image)
	r.run(r.lpmos("policy", "set", "--cap", "100", "--power-gap", "0"))
	r.run(r.lpmos("install", "--select", "*", "--image", "ready", "--ssh-keys", newKey(t).file+".pub", "--confirm", "3", "--wait"))
	r.expect(r.lpmos("reinstall", "--select", "*", "--user-data", r.userDataFile("fail"),
		"--restart", "--at-a-time", "1", "--confirm", "3", "--wait"), 1, "its user data failed")
	id, corrected := r.newestBatch().ID, r.userDataFile("warn")
	failed := r.machineNamed(r.newestBatch().Roll.MachineID)
	r.run(r.lpmos("reinstall", failed.Name, "--user-data", corrected, "--restart", "--confirm", "1", "--wait"))

	var b types.Batch
	r.await("the rollout notices the repair", func() bool {
		r.mustCall("GET", "/api/v1/batches/"+id, nil, &b)
		return b.Roll.Cause == string(fleet.StopUserDataUnaccepted)
	})
	command := "lpmos reinstall --select batch=" + id + " --user-data FILE --restart --at-a-time 1"
	r.expect(r.lpmos("batch", "resume", id), 5, "lpmos batch cancel "+id, command)
	r.expect(r.lpmos("task", "show", failed.TaskID), 0, "user data failed")
	r.expect(r.lpmos("batch", "cancel", id, "--confirm", "2"), 0, "1 with failed user data", command)
	arguments := strings.Fields(strings.Replace(command, "FILE", corrected, 1))[1:]
	r.run(r.lpmos(append(arguments, "--confirm", "2", "--wait")...))
	r.mustCall("GET", "/api/v1/batches/"+r.newestBatch().ID, nil, &b)
	r.wantOneAfterTheOther(b)
}

// wantOneAfterTheOther checks that no turn began before the user data of the previous machine had ended.
func (r *rack) wantOneAfterTheOther(b types.Batch) {
	var previous *fleet.CameUp
	for _, item := range b.Machines {
		var task types.Task
		r.mustCall("GET", "/api/v1/tasks/"+item.TaskID, nil, &task)
		if task.CameUp == nil || task.FirstBoot == nil || task.FirstBoot.Result != fleet.UserDataWarnings {
			r.t.Fatalf("%s has first boot %+v, want one that ended with warnings", item.Name, task.FirstBoot)
		}
		for _, line := range task.Logs {
			if previous != nil && line.At.After(b.CreatedAt) && line.At.Before(previous.At) {
				r.t.Errorf("%s logged %q at %v, before the previous result at %v", item.Name, line.Text, line.At, previous.At)
			}
		}
		previous = task.CameUp
	}
}

//tier:no-qemu
func TestOpenTofuAndAllocateReportUserData(t *testing.T) {
	t.Parallel()
	r, token := tofuRack(t, oneNode, 3)
	key := newKey(t).file + ".pub"
	failing := "image = \"ready\"\nssh_keys = [file(" + strconv.Quote(key) + ")]\nuser_data = " + strconv.Quote(simulatedUserData("slow=3s,fail"))
	const lenient, output = "strict_user_data = false", "output \"result\" { value = lpmos_machine.db.first_boot_result }\n"
	c := r.newTofuConfig(openTofu(r, token), output+tofuMachine("db", failing, lenient))
	c.expect(tofuApply, 0, "Warning: The user data of machine db failed", "cloud-init-output.log", `result = "failed"`)
	c.expect(tofuPlan, 0)
	before := r.machineNamed("db")
	// db now has the state that an earlier provider left after failed user data. It must not be tainted or replaced.
	c.write(tofuMachine("db", failing) + tofuMachine("web", failing))
	c.expect(tofuApply, 1, "Error: The user data of machine web failed")
	c.expect(tofuPlan, 2, "lpmos_machine.web is tainted", "1 to add, 0 to change, 1 to destroy")
	r.wantUntouched(before)

	allocate := []string{"machine", "allocate", "--for", "tests", "--image", "ready", "--ssh-keys", key, "--user-data", r.userDataFile("fail"),
		"--wait", "--request-id", "job-1"}
	r.expect(r.lpmosAs(token, allocate...), 1, "did not succeed")
	r.expect(r.lpmosAs(token, append(allocate, "--ignore-user-data-errors")...), 0, "user data failed")
	r.expect(r.lpmosAs(token, "machine", "resolve", "db", "user-data"), 0, "accepted")
	r.awaitMatches("needs:attention", 2)
}
