package installcmd

import (
	"fmt"
	"io"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/types"
)

func (r *followRack) createTask(id, machineID, userData string) {
	spec := fleet.Spec{Settings: fleet.Settings{Image: apitest.ReadyImage().Name, UserData: userData}}
	r.propose(fleet.CreateTask{ID: id, RegionID: "dc1", MachineID: machineID, PhoneToken: "token-" + id, Spec: spec})
}

func TestFollowingDisksDoesNotParseUserData(t *testing.T) {
	r := newFollowRack(t)
	c := r.client()
	allocations := func(n int, userData string) float64 {
		item := types.BatchItem{MachineID: fmt.Sprint("m-pc-", n), TaskID: fmt.Sprint("t-", n), State: "running"}
		r.arrive(n, unchanged)
		r.createTask(item.TaskID, item.MachineID, userData)
		return testing.AllocsPerRun(10, func() {
			p := batchProgress{out: io.Discard, printed: map[string]string{}, settled: map[string]string{}}
			p.followDisks(t.Context(), c, types.Batch{Machines: []types.BatchItem{item}})
			if p.settled[item.TaskID] == "" {
				t.Fatalf("task %s was not read", item.TaskID)
			}
		})
	}
	userData := "#cloud-config\nruncmd:\n"
	for i := range 400 {
		userData += fmt.Sprintf("  - echo %d\n", i)
	}
	without, with := allocations(1, ""), allocations(2, userData)
	if with > without+200 { // a parse allocates several times for each line
		t.Errorf("got %v allocations with user data, want about %v, as without it", with, without)
	}
}

func TestAPollFindsATaskThatANewerOneHasReplaced(t *testing.T) {
	t.Parallel()
	r := newFollowRack(t)
	r.arrive(1, unchanged)
	r.createTask("t-1", "m-pc-1", "")
	if _, err := r.client().CancelTask(t.Context(), "t-1"); err != nil {
		t.Fatal(err)
	}
	r.createTask("t-2", "m-pc-1", "")
	task, err := r.client().PollTask(t.Context(), "m-pc-1", "t-1")
	if err != nil || task.ID != "t-1" || task.Status != wire.StatusCancelled {
		t.Errorf("got task %s with status %s and error %v, want the cancelled t-1", task.ID, task.Status, err)
	}
}
