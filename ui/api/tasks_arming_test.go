package api_test

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestApprovingAgainArmsNoRunningServerWithoutARestart(t *testing.T) {
	for name, lose := range map[string]func(batchRack){
		"expired": func(r batchRack) {
			r.node.Clock.Move(2 * time.Hour)
			r.propose(fleet.LapseApproval{TaskID: r.latestTask().ID})
		},
		"expired unnoticed": func(r batchRack) { r.node.Clock.Move(2 * time.Hour) },
		"withdrawn": func(r batchRack) {
			r.propose(fleet.ProtectMachine{MachineID: "m0", Protected: true})
			r.propose(fleet.ProtectMachine{MachineID: "m0"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newBatchRack(t, 1)
			r.create(r.tick(r.ask("POST /batches/plan", wholeRack, 200)))
			r.propose(fleet.ReportUp{PhoneToken: r.write(0, time.Minute).PhoneToken})
			r.netboot(0, "gpt")
			r.propose(fleet.LeaveAgent{SessionHash: "s0"})
			approval := r.approvalOf(r.ask("POST /batches/plan", `{"select":"ser","restart":true}`, 200))
			approval.Restart = true
			b := r.create(approval)
			r.wantStatuses(wire.StatusApproved)
			lose(r)

			task := r.latestTask()
			decision := types.Decision{Approved: true, PlanHash: task.PlanHash, ConfirmSerial: fleet.Confirm(task.Plan)}
			r.ask("PUT /tasks/"+task.ID+"/approve", decision, 409, "--restart")
			if task.Undecided() {
				r.ask("GET /batches/"+b.ID+"/review", "", 200, "approve with --restart")
				approval.Restart = false
				r.ask("POST /batches/"+b.ID+"/approve", approval, 412, "approve with --restart")
			}
			decision.Restart = true
			r.ask("PUT /tasks/"+task.ID+"/approve", decision, 200)
			r.wantStatuses(wire.StatusApproved)
		})
	}
}
