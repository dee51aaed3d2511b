package installcmd

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func (r *followRack) wantApprovedInAdvance(id string) {
	r.Helper()
	_, task := r.machine(id)
	if task == nil || task.Status != wire.StatusApproved || !task.InAdvance || task.Restart || task.Power.Change == fleet.ChangeRestart {
		r.Fatalf("got task %+v, want an approval in advance that allows no reboot", task)
	}
}

func TestAMachineThatHasLeftIsApprovedInAdvance(t *testing.T) {
	t.Parallel()
	r := newFollowRack(t)
	r.arrive(1, withWindows)
	r.propose(fleet.LeaveAgent{SessionHash: "pc-1"})
	output, err := r.install("pc-1", "--erase-data", "--confirm=1")
	if err != nil || !strings.Contains(output, "restart it") {
		t.Errorf("got %v, want success and the advice to restart it:\n%s", err, output)
	}
	r.wantApprovedInAdvance("m-pc-1")

	m, _ := r.machine("m-pc-1")
	r.propose(fleet.ReportMachine{RegionID: "dc1", BootID: "again", SessionHash: "again", MAC: m.AgentMAC, Inventory: *m.Inventory})
	if _, task := r.machine(m.ID); task.Status != wire.StatusApproved || task.InAdvance {
		t.Errorf("after the restart: got %s (in advance: %t), want an ordinary approval", task.Status, task.InAdvance)
	}
}

func TestAMachineThatLeavesDuringItsReviewIsApprovedInAdvance(t *testing.T) {
	t.Parallel()
	r := newFollowRack(t)
	r.arrive(1, withWindows)
	c, req := r.client(), types.BatchRequest{Selection: types.Selection{Machines: []string{"pc-1"}}}
	shown, err := c.PlanBatch(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	r.propose(fleet.LeaveAgent{SessionHash: "pc-1"})
	now, err := c.PlanBatch(t.Context(), req)
	if late := strings.Join(warningsOf(now), "\n"); err != nil || !strings.Contains(late, "restart it") {
		t.Errorf("got %q (%v), want a warning, which a terminal has to confirm", late, err)
	}
	approval := (&reviewFlags{eraseData: true}).choose(shown).BatchApproval
	if _, err := c.CreateBatch(t.Context(), types.NewBatch{Roll: &types.Roll{AtATime: 1}, BatchApproval: approval}); err == nil {
		t.Fatal("a rollout, which would reboot the machine, was approved without --restart")
	}
	if _, err := c.CreateBatch(t.Context(), types.NewBatch{BatchApproval: approval}); err != nil {
		t.Fatal(err)
	}
	r.wantApprovedInAdvance("m-pc-1")
}
