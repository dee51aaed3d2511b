package api_test

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	badUserData   = `"user_data":"#cloud-config\npackages: [ngnix]\n"`
	alreadyFailed = "the same user data failed on ser0"
	presetChanged = "preset web has changed since this task was created"
)

// failUserData installs m0 with the preset web, and has its user data fail. The task of m1 is cancelled.
func (r batchRack) failUserData() types.Batch {
	r.ask("PUT /presets/web", `{"default":true,"image":"tiny",`+badUserData+`}`, 200)
	b := r.create(r.tick(r.ask("POST /batches/plan", `{"machines":["m0","m1"]}`, 200, "!user data failed")))
	var task *fleet.Task
	r.node.Cluster.View(func(st *fleet.State) { task = st.Task(b.Machines[0].TaskID) })
	r.propose(fleet.StartInstall{TaskID: task.ID, Generation: task.Generation, PlanHash: task.PlanHash, SessionHash: "s0"})
	progress := wire.Progress{Stage: wire.StageConfiguring, Percentage: 97}
	r.propose(fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: task.ID, Generation: task.Generation, Progress: progress}}})
	r.propose(fleet.FinishInstall{TaskID: task.ID, Generation: task.Generation, SessionHash: "s0"})
	r.propose(fleet.ReportUp{PhoneToken: task.PhoneToken, Result: fleet.UserDataFailed})
	r.ask("POST /batches/"+b.ID+"/cancel", nil, 200, `"failed_user_data":1`)
	return b
}

func TestReviewsWarnOfFailedUserDataAndOfAChangedPreset(t *testing.T) {
	r := newBatchRack(t, 3)
	b := r.failUserData()
	r.ask("POST /batches/plan", `{"machines":["m2"]}`, 200, alreadyFailed, "!"+presetChanged)
	r.ask("POST /plan", `{"machine_id":"m2","preset":"web"}`, 200, alreadyFailed)
	r.ask("POST /machines/actions", `{"action":"retry","machines":["m1"],"dry_run":true}`, 200, alreadyFailed, "!"+presetChanged)

	r.ask("PUT /presets/web", `{"image":"tiny","user_data":"#cloud-config\npackages: [nginx]\n"}`, 200)
	r.ask("POST /batches/plan", `{"machines":["m2"]}`, 200, "!"+alreadyFailed, "!"+presetChanged)
	r.ask("POST /machines/actions", `{"action":"retry","machines":["m1"],"dry_run":true}`, 200, alreadyFailed, presetChanged, "!ngnix")
	task := "/tasks/" + b.Machines[1].TaskID
	r.ask("POST "+task+"/retry", nil, 200)
	for _, route := range []string{task, "/batches/" + b.ID + "/review"} {
		r.ask("GET "+route, nil, 200, alreadyFailed, presetChanged+", and the task keeps the old user_data;")
	}
	r.as("vera", people.Viewer).ask("GET "+task, nil, 200, "!"+alreadyFailed)

	r.ask("POST /machines/m0/accept-user-data", types.UserDataAcceptance{TaskID: b.Machines[0].TaskID}, 200)
	r.ask("GET "+task, nil, 200, "!"+alreadyFailed, presetChanged)
}

func TestOverridesAreNoChangeOfThePreset(t *testing.T) {
	r := newBatchRack(t, 1)
	r.ask("PUT /presets/web", `{"default":true,"image":"tiny","fast_boot":true,"user_data":"#cloud-config\n"}`, 200)
	r.ask("POST /tasks", `{"machine_id":"m0","preset":"web","without":["fast_boot"],"settings":{`+badUserData+`}}`, 201, "!has changed")
}

func TestAHolderLearnsOnlyOfAPresetsFailedUserData(t *testing.T) {
	r := newBatchRack(t, 2)
	b := r.failUserData()
	const mac = "52:54:00:07:00:02"
	r.propose(fleet.ReportMachine{NewID: "m2", BootID: "boot", SessionHash: "s2", MAC: mac, Inventory: wire.Inventory{
		Version: wire.InventoryVersion, NICs: []wire.NIC{{Name: "eth0", MAC: mac}}, Disks: []wire.Disk{{Serial: "DISK2", SizeBytes: 1 << 30}}}})
	r.ask("PUT /pools/lab", `{"machines":["m2"]}`, 200)
	approval := r.tick(r.ask("GET /pools/lab/review", nil, 200))
	approval.Plans[0].Disks = 1
	r.ask("POST /pools/lab/approve", approval, 200)
	holder := r.as("hana", people.Holder)
	holder.ask("POST /pools/lab/allocate", `{"count":1,"key":"k","purpose":"tests"}`, 200)
	r.ask("GET /batches/"+b.ID+"/review", nil, 200, `"former":{"preset":"web"`)
	holder.ask("GET /batches/"+b.ID+"/review", nil, 200, "!former")
	holder.ask("POST /machines/actions", `{"action":"retry","machines":["m1"],"dry_run":true}`, 200, "!"+alreadyFailed)

	r.ask("PUT /presets/web", `{"image":"tiny"}`, 200)
	holder.ask("POST /batches/plan", `{"machines":["m2"],"settings":{`+badUserData+`}}`, 200, "!"+alreadyFailed)
	r.ask("PUT /presets/web", `{"default":true,"image":"tiny",`+badUserData+`}`, 200)
	holder.ask("POST /pools/lab/allocate", `{"count":1,"key":"k","purpose":"tests","install":{"preset":"web","settings":{}}}`, 200, alreadyFailed)
}

func TestTheFoldedAuditLogNamesEveryApproverOfABatch(t *testing.T) {
	r := newBatchRack(t, 3)
	b := r.failUserData()
	r.ask("GET /audit?fold=true", nil, 200, "anna approved erasing 2 disks", "!batch.finished", "!task.approved")
	task := "/tasks/" + b.Machines[1].TaskID
	r.ask("POST "+task+"/retry", nil, 200)
	plan := r.tick(r.ask("GET /batches/"+b.ID+"/review", nil, 200)).Plans[0]
	r.as("ben", people.Admin).ask("PUT "+task+"/approve", types.Decision{Approved: true, PlanHash: plan.PlanHash}, 200)
	r.ask("GET /audit?fold=true", nil, 200, "anna approved erasing 2 disks", "ben approved erasing disk DISK1")
}
