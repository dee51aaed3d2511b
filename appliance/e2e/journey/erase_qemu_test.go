//go:build system

package journey

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab"
)

// secret fills every sector of a used disk.
const secret = "a tenant's data."

// One approval erases NVMe, SATA and SCSI disks, each with the best command that it offers. A detached
// namespace is out of reach, and the plan says so. It is also the one machine with two cores.
func TestErasingEveryKindOfDisk(t *testing.T) {
	r := emptyRack(t, lab.Options{CPUs: 2})
	m := r.usedMachine(
		lab.Disk{Bus: "nvme", Serial: "NVME1", Namespace: 1, Bytes: 32 << 20},
		lab.Disk{Bus: "nvme", Serial: "NVME1", Namespace: 2, Bytes: 32 << 20},
		lab.Disk{Bus: "nvme", Serial: "NVME1", Namespace: 3, Bytes: 16 << 20, Detached: true},
		lab.Disk{Bus: "ahci", Serial: "SATA1", Bytes: 48<<20 + 512},
		lab.Disk{Bus: "scsi", Serial: "SCSI1", Bytes: 40 << 20},
	)
	id := r.machineOf(m.MAC).ID
	r.expect(r.lpmos("erase", id, "--confirm", "4", "--wait"), 1, "could not be fully erased")
	var tasks []task
	r.list("/api/v1/tasks", "tasks", &tasks)
	done := r.until(tasks[0].ID, "completes", completed)

	for _, d := range m.Disks {
		if left := r.secretsLeft(d); (left > 0) != d.Detached {
			t.Errorf("%s (namespace %d) holds %d bytes of its data", d.Serial, d.Namespace, left)
		}
	}
	want := map[string]wire.EraseCommand{"NVME1": wire.CommandFormat, "SATA1": wire.CommandOverwrite, "SCSI1": wire.CommandOverwrite}
	for _, d := range done.Plan.Disks() {
		if d.Command != want[d.Serial] || (d.Fallback == wire.CommandOverwrite) != (d.Serial == "NVME1") {
			t.Errorf("%s got %s, with the fallback %q", d.Serial, d.Command, d.Fallback)
		}
	}
	if notReached := strings.Join(done.Plan.Erasure.NotReached, "\n"); !strings.Contains(notReached, "namespace 3 of NVMe device NVME1") {
		t.Errorf("not reached: %q", notReached)
	}
	if hidden := r.machineOf(m.MAC).Inventory.Hidden; len(hidden) > 0 {
		t.Errorf("plain controllers and disks are said to hide %+v", hidden)
	}
	r.waitSerial(m.Name, `waiting: .*erased`, 0)
	after := r.machineOf(m.MAC)
	if after.Phase != "erased" || slices.ContainsFunc(after.Inventory.Disks, func(d wire.Disk) bool { return !d.Contents.Blank() }) {
		t.Errorf("the machine is %s, with %+v", after.Phase, after.Inventory.Disks)
	}
	r.run(r.lpmos("task", "show", done.ID))
}

// An erase goes on without its node and after a power cut. One that is cancelled says what is left.
func TestErasingThroughTrouble(t *testing.T) {
	r := emptyRack(t, lab.Options{})
	m := r.usedMachine(
		lab.Disk{Bus: "ahci", Serial: "SATA1", Bytes: 256 << 20},
		lab.Disk{Bus: "nvme", Serial: "NVME1", Namespace: 1, Bytes: 32 << 20},
	)
	slow := m.Disks[0]
	id := r.machineOf(m.MAC).ID
	r.limitFirstDisk(m.Name)
	erasing := r.erase(id, "--confirm", "2")
	r.until(erasing, "has flushed a part", hasFlushed)

	node := r.Nodes()[0].Name
	r.do(r.c.KillNode(r.ctx, node, false))
	left := r.secretsLeft(slow)
	r.await("the overwrite goes on without the node", func() bool { return r.secretsLeft(slow) < left-(16<<20) })
	r.do(r.c.StartNode(r.ctx, node))
	r.until(erasing, "is heard of again", func(now task) bool {
		return hasFlushed(now) && flushedOf(now) > uint64(slow.Bytes)-uint64(left)
	})

	r.do(r.c.PowerOff(r.ctx, m.Name))
	if r.secretsLeft(slow) == 0 {
		t.Fatal("the power was cut too late")
	}
	from := r.lines(m.Name)
	r.powerOn(m.Name)
	r.waitSerial(m.Name, `resuming the overwrite of disk .*SATA1.* at byte`, from)
	r.until(erasing, "completes", completed)
	for _, d := range m.Disks {
		if left := r.secretsLeft(d); left > 0 {
			t.Errorf("%s holds %d bytes of its data", d.Serial, left)
		}
	}
	r.run(r.lpmos("task", "show", erasing))

	r.waitSerial(m.Name, `waiting: .*erased`, from)
	r.limitFirstDisk(m.Name)
	from = r.lines(m.Name)
	cancelled := r.erase(id, "--disk", "SATA1", "--confirm", "1")
	r.until(cancelled, "has flushed a part", hasFlushed)
	r.run(r.lpmos("task", "cancel", cancelled))
	r.waitSerial(m.Name, `the task was stopped, and the data after byte \d+ .*remains`, from)
	if shown := r.run(r.lpmos("task", "show", cancelled)); !strings.Contains(shown, "NOT ERASED") {
		t.Error("the cancelled task does not say what is left")
	}
	// What is half erased does not pass for blank, and can be erased again.
	r.waitSerial(m.Name, `waiting: `, from)
	again := r.until(r.erase(id, "--method", "quick", "--disk", "SATA1", "--confirm", "1", "--wait"), "completes", completed)
	if !again.Plan.LosesData() {
		t.Error("a disk that was half erased was reported as blank")
	}
}

// usedMachine starts the rack's machine with these disks, full of data.
func (r *rack) usedMachine(disks ...lab.Disk) lab.MachineState {
	r.t.Helper()
	for i := range disks {
		disks[i].Path = filepath.Join(r.dir, fmt.Sprint("used", i, ".raw"))
		r.do(os.WriteFile(disks[i].Path, bytes.Repeat([]byte(secret), int(disks[i].Bytes)/len(secret)), 0o600))
	}
	name := r.state().Machines[0].Name
	r.do(r.c.SetDisks(r.ctx, name, disks))
	r.powerOn(name)
	return r.state().Machines[0]
}

// secretsLeft counts the bytes of its first data that a disk's file holds.
func (r *rack) secretsLeft(d lab.Disk) int {
	r.t.Helper()
	file, err := os.ReadFile(d.Path)
	r.do(err)
	return bytes.Count(file, []byte(secret)) * len(secret)
}

// erase approves an erase on the command line, and returns its task.
func (r *rack) erase(machine string, flags ...string) string {
	r.t.Helper()
	var before, after []task
	r.list("/api/v1/tasks", "tasks", &before)
	r.run(r.lpmos(append([]string{"machine", "erase", machine}, flags...)...))
	r.list("/api/v1/tasks", "tasks", &after)
	for _, made := range after {
		if !slices.ContainsFunc(before, func(old task) bool { return old.ID == made.ID }) {
			return made.ID
		}
	}
	r.t.Fatal("the erase has no task")
	return ""
}

// limitFirstDisk makes an overwrite take more than a minute, until the machine is switched off.
func (r *rack) limitFirstDisk(name string) {
	r.t.Helper()
	_, err := r.c.QMP(r.ctx, name, "block_set_io_throttle", map[string]any{
		"device": "disk0", "bps": 0, "bps_rd": 0, "bps_wr": 3 << 20, "iops": 0, "iops_rd": 0, "iops_wr": 0,
	})
	r.do(err)
}

// flushedOf is how far the task's overwrite has safely come.
func flushedOf(t task) (flushed uint64) {
	if t.Progress == nil {
		return 0
	}
	for _, d := range t.Progress.Disks {
		flushed = max(flushed, d.FlushedBytes)
	}
	return flushed
}

func hasFlushed(t task) bool { return flushedOf(t) > 0 }
