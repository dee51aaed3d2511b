package fleet

import (
	"bytes"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"
	"unsafe"
	"weak"

	"github.com/lpmos/lpmos/agent/plain"
)

// packInstall gives m1 cancelled tasks until the one that installed it is packed.
func packInstall(r *rig, ask func(Body)) {
	r.t.Helper()
	install := r.s.Machine("m1").Installed.TaskID
	for i := range r.s.past.unpacked + 2 {
		id := fmt.Sprint(install, "-", i)
		ask(create(id))
		r.must(CancelTask{TaskID: id})
	}
	if r.s.past.get(install).pack == nil {
		r.t.Fatalf("task %s is not packed", install)
	}
}

func TestAPackedInstallIsUnpackedOnceAndNotStored(t *testing.T) {
	r := history(t, 3)
	packInstall(r, func(b Body) { r.must(b) })
	r.reloadSnapshot()
	before := snapshotOf(t, r.s)
	first := r.s.Task("t02")
	if other := r.s.Task("t01"); other.ID != "t01" {
		t.Errorf("task t01 of the same pack is %s", other.ID)
	}
	if r.s.Task("t02") != first {
		t.Error("the install was unpacked again")
	}
	if !bytes.Equal(snapshotOf(t, r.s), before) {
		t.Error("reading a task has changed the snapshot")
	}
}

func TestAnOpenedInstallEndsWithItsSecrets(t *testing.T) {
	for name, end := range map[string]Body{"return": ReturnMachine{MachineID: "m1"}, "deletion": DeleteTask{TaskID: "t99"}} {
		t.Run(name, func(t *testing.T) {
			r := heldWithSecrets(t, Level)
			packInstall(r.rig, func(b Body) { r.ask(redToken, "", b) })
			opened := weak.Make(r.s.Task("t99"))
			runtime.GC()
			if !strings.Contains(plain.JSON(opened.Value()), "red-secret") {
				t.Fatal("the install is not kept open")
			}
			r.must(end)
			runtime.GC()
			if opened.Value() != nil {
				t.Error("the task with the secrets is still in memory")
			}
			if strings.Contains(plain.JSON(r.s.Task("t99")), "red-secret") {
				t.Error("the secrets can still be read")
			}
		})
	}
}

func TestFormerInstallsAreNotKeptOpen(t *testing.T) {
	r := history(t, 1)
	r.s.past.unpacked = 0
	for i := range 3 * packSize {
		id := fmt.Sprintf("t%02d", i+1)
		r.must(create(id), report("boot-"+id, withDebian(sda()), disk("DISK-B", 500)))
		r.s.InstalledWith(r.s.Machine("m1"))
		r.at = r.at.Add(time.Hour) // past the limit on approvals
		r.install(id)
	}
	open := 0
	for _, k := range r.s.past.all() {
		if k.install.Load() != nil {
			open++
		}
	}
	if open > 1 {
		t.Errorf("%d tasks of one machine are kept open", open)
	}
}

func TestOpenedInstallsShareTheirUserData(t *testing.T) {
	var past packs
	var texts []*byte
	for _, id := range []string{"m1", "m2"} {
		task := &Task{ID: "t-" + id, MachineID: id, Spec: Spec{Settings: Settings{UserData: "#cloud-config\n"}}}
		opened := past.add(newPast(task))[0].install()
		texts = append(texts, unsafe.StringData(opened.Spec.UserData))
		runtime.GC()
	}
	if texts[0] != texts[1] {
		t.Error("each machine has its own copy")
	}
}
