package agents

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestAnAgentLeavesAfterAnExpiredApprovalOnlyForAnOS(t *testing.T) {
	for want, contents := range map[wire.Verdict]wire.Contents{
		wire.VerdictReboot: {Table: "gpt", OS: "Debian 12"},
		wire.VerdictWait:   {Signatures: []string{"xfs"}},
	} {
		r, req := newRig(t), machineReport()
		req.Inventory.Disks[0].Contents = contents
		r.propose(fleet.RaiseLevel{Level: fleet.Level})
		session := r.report(req)
		r.propose(fleet.CreateTask{ID: "t-1", TargetMAC: mac, Spec: fleet.Spec{Settings: fleet.Settings{Image: "tiny"}}})
		r.propose(fleet.DecideTask{TaskID: "t-1", Approved: true, PlanHash: r.task("t-1").PlanHash, By: "anna"})
		r.c.now = r.c.now.Add(time.Hour)
		r.propose(fleet.LapseApproval{TaskID: "t-1"})
		if got := r.poll(session); got.Verdict != wire.VerdictWait {
			t.Errorf("at the expiry, the agent is told %s (%s), want it to wait", got.Verdict, got.Reason)
		}
		r.c.now = r.c.now.Add(10 * time.Minute)
		if got := r.poll(session); got.Verdict != want {
			t.Errorf("with %+v, the agent is told %s (%s), want %s", contents, got.Verdict, got.Reason, want)
		}
	}
}
