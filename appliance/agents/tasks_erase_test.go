package agents

import (
	"net/http"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestAnEraseGoesOnFromItsLastProgress(t *testing.T) {
	r := newRig(t)
	r.propose(fleet.RaiseLevel{Level: fleet.Level})
	report := machineReport()
	session := r.report(report)
	r.propose(fleet.CreateTask{ID: "t-1", TargetMAC: mac, Spec: fleet.SpecOf(fleet.Settings{Erase: wire.EraseClear})})
	r.propose(fleet.DecideTask{TaskID: "t-1", Approved: true, PlanHash: r.task("t-1").PlanHash, Disks: 1, By: "anna"})
	send := func(path string, body any, want int) {
		t.Helper()
		if code, answer := r.post(session, "/api/v1/agent/"+path, body); code != want {
			t.Fatalf("%+v is answered %d: %s", body, code, answer)
		}
	}
	g := granted(t, r.poll(session))
	if g.Plan.Installs() || len(g.Erased) > 0 {
		t.Fatalf("the first grant is %+v", g)
	}
	status := wire.StatusRequest{TaskID: "t-1", Generation: 1, Status: wire.StatusInstalling, PlanHash: g.PlanHash}
	send("status", status, http.StatusNoContent)
	disk := wire.DiskErasure{Disk: g.Plan.Erase.DiskID, Command: g.Plan.Erase.Command, State: wire.EraseRunning, FlushedBytes: 4096, Status: "ok\x1b"}
	progress := progressOf(wire.StageErasing, 60)
	progress.Disks = []wire.DiskErasure{disk, {Disk: wire.DiskID{Serial: "not in the plan"}}}
	send("progress", progress, http.StatusNoContent)
	disk.Status = "ok"
	if logged := r.task("t-1").DiskErasures(); len(logged) != 1 || logged[0] != disk {
		t.Fatalf("the log has %+v", logged)
	}

	report.BootID = "after-the-power-cut"
	session = r.report(report)
	if again := granted(t, r.poll(session)); again.PlanHash != g.PlanHash || len(again.Erased) != 1 || again.Erased[0] != disk {
		t.Fatalf("the new boot is granted %+v", again)
	}
	send("status", status, http.StatusNoContent)
	disk.State = wire.EraseVerifying
	progress.Percentage, progress.Disks = 55, []wire.DiskErasure{disk} // less than before the cut
	send("progress", progress, http.StatusNoContent)
	if logged := r.task("t-1").Progress; logged.Percentage != 60 || logged.Disks[0] != disk {
		t.Fatalf("the log has %+v", logged)
	}

	status.Status, status.Progress = wire.StatusCompleted, &progress.Progress
	send("status", status, http.StatusConflict)
	progress.Disks[0].State = wire.EraseDone
	send("status", status, http.StatusNoContent)
	if v := r.poll(session); v.Verdict != wire.VerdictWait {
		t.Errorf("the erased machine is told %s because %q", v.Verdict, v.Reason)
	}
}
