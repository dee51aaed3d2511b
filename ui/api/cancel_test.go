package api_test

import (
	"fmt"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func (r batchRack) taskOn(i int) (t *fleet.Task) {
	r.node.Cluster.View(func(st *fleet.State) { t = st.Task(st.Machine(fmt.Sprint("m", i)).TaskID) })
	return t
}

func (r batchRack) beginToWrite(i int) string {
	t := r.taskOn(i)
	r.propose(fleet.StartInstall{TaskID: t.ID, Generation: t.Generation, PlanHash: t.PlanHash, SessionHash: fmt.Sprint("s", i)})
	return t.ID
}

func (r batchRack) wantStatuses(want ...wire.Status) {
	r.Helper()
	for i, status := range want {
		if got := r.taskOn(i).Status; got != status {
			r.Fatalf("the task of m%d is %s, want %s", i, got, status)
		}
	}
}

func TestCancellingSparesOnlyWritesThatWereNotShown(t *testing.T) {
	for name, cancel := range map[string]func(r batchRack, batch string, request types.CancelRequest){
		"a batch": func(r batchRack, batch string, request types.CancelRequest) {
			r.ask("POST /batches/"+batch+"/cancel", request, 200)
		},
		"a selection": func(r batchRack, _ string, request types.CancelRequest) {
			action := types.MachinesAction{Action: "cancel", Selection: types.Selection{Select: "*"}, CancelRequest: request}
			r.ask("POST /machines/actions", action, 200, "the disk is being written")
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newBatchRack(t, 3)
			b := r.create(r.tick(r.ask("POST /batches/plan", wholeRack, 200)))
			shown := r.beginToWrite(0)
			r.ask("GET /batches/"+b.ID, "", 200, "the disk is being written", "nothing was written to disk")
			r.beginToWrite(1)
			cancel(r, b.ID, types.CancelRequest{Writing: []string{shown}})
			r.wantStatuses(wire.StatusCancelled, wire.StatusInstalling, wire.StatusCancelled)
			r.ask("GET /batches/"+b.ID, "", 200, "the disk is being written", `!"state":"done"`)
			cancel(r, b.ID, types.CancelRequest{})
			r.wantStatuses(wire.StatusCancelled, wire.StatusCancelled, wire.StatusCancelled)
			r.ask("GET /batches/"+b.ID, "", 200, `"state":"done"`, "!cancellation")
		})
	}
}

func TestCancellingATaskSaysWhatItLeaves(t *testing.T) {
	r := newBatchRack(t, 1)
	r.create(r.tick(r.ask("POST /batches/plan", wholeRack, 200)))
	task := "/tasks/" + r.taskOn(0).ID
	r.ask("GET "+task, "", 200, "nothing was written to disk")
	r.beginToWrite(0)
	r.ask("POST "+task+"/cancel", `{"writing":[]}`, 412, "has begun to write")
	r.wantStatuses(wire.StatusInstalling)
	r.ask("POST "+task+"/cancel", "", 200)
	r.wantStatuses(wire.StatusCancelled)
	r.ask("POST "+task+"/retry?power=none", "", 200)
	r.ask("GET "+task, "", 200, "left the disk incomplete", "!nothing was written")
}
