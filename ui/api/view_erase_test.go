package api_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestAnEraseAsPeopleSeeIt(t *testing.T) {
	t.Parallel()
	node := apitest.NewNode()
	s, err := api.New(node.Config())
	if err != nil {
		t.Fatal(err)
	}
	do := func(body fleet.Body) {
		t.Helper()
		if _, err := node.Cluster.Propose(t.Context(), body); err != nil {
			t.Fatal(err)
		}
	}
	want := func(phase types.Phase, text string) map[string]any {
		t.Helper()
		m := answer(t, s, "GET", "/api/v1/machines/m-1", "", 200)
		if m["phase"] != string(phase) || !strings.Contains(fmt.Sprint(m["phase_text"]), text) {
			t.Errorf("the machine is %s, %q; want %s, %q", m["phase"], m["phase_text"], phase, text)
		}
		return m
	}
	inv := apitest.Server()
	inv.Version = wire.InventoryVersion
	do(fleet.ReportMachine{NewID: "m-1", BootID: "b", SessionHash: "s", MAC: "52:54:00:00:00:01", Inventory: inv})

	const request = `{"machine_id":"m-1","settings":{"erase":"clear"}`
	answer(t, s, "POST", "/api/v1/plan", request+`,"preset":"web"}`, 400)
	answer(t, s, "POST", "/api/v1/plan", request+`,"disk_layout":{"disk":"smallest"}}`, 400)
	preview := answer(t, s, "POST", "/api/v1/plan", request+"}", 200)
	if preview["warnings"] != nil || preview["settings"] != nil || preview["copies"] != nil {
		t.Errorf("the preview speaks of an install: %v", preview)
	}
	approve := fmt.Sprintf(`%s,"approve":{"plan_hash":%q,"confirm_serial":%q`, request, preview["plan_hash"], preview["confirm"])
	answer(t, s, "POST", "/api/v1/tasks", approve+"}}", 409)
	id := fmt.Sprint(answer(t, s, "POST", "/api/v1/tasks", approve+`,"disks":2}}`, 201)["id"])
	do(fleet.StartInstall{TaskID: id, Generation: 1, PlanHash: fmt.Sprint(preview["plan_hash"]), SessionHash: "s"})

	var disks []wire.DiskErasure
	for _, d := range inv.Disks {
		disks = append(disks, wire.DiskErasure{Disk: d.ID(), Command: wire.CommandOverwrite, State: wire.EraseRunning, SecondsLeft: 3 * 3600})
	}
	advance := func() {
		do(fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: id, Generation: 1, Progress: wire.Progress{Stage: wire.StageErasing, Percentage: 40, Disks: disks}}}})
	}
	advance()
	want(types.PhaseErasing, "erasing 40 %, about 3 hours left")
	disks[1].StillSeconds = 7200
	advance()
	want(types.PhaseErasing, "disk "+inv.Disks[1].Serial+" is stuck")

	disks[0].State, disks[1].State = wire.EraseDone, wire.EraseDone
	do(fleet.FinishInstall{TaskID: id, Generation: 1, SessionHash: "s", Disks: disks})
	if m := want(types.PhaseErased, "2 disks erased with method clear"); m["runs_nothing"] != true {
		t.Error("switching it off would need a question")
	}
	answer(t, s, "DELETE", "/api/v1/tasks/"+id, "", 204)
	node.Clock.Move(time.Hour)
	if m := want(types.PhaseErased, "2 disks erased"); m["runs_nothing"] != nil {
		t.Error("its agent is silent, so something else may run on it")
	}
	if list := answer(t, s, "GET", "/api/v1/machines?phase=erased", "", 200); !strings.Contains(fmt.Sprint(list), "m-1") {
		t.Errorf("the list is %v", list)
	}
}

func TestAMachineWithDisksOfDataLeftIsNotErased(t *testing.T) {
	t.Parallel()
	node := apitest.NewNode()
	s, err := api.New(node.Config())
	if err != nil {
		t.Fatal(err)
	}
	do := func(body fleet.Body) {
		t.Helper()
		if _, err := node.Cluster.Propose(t.Context(), body); err != nil {
			t.Fatal(err)
		}
	}
	inv := apitest.Server()
	inv.Version = wire.InventoryVersion
	inv.Disks[1].Contents = wire.Contents{Signatures: []string{"xfs"}}
	do(fleet.ReportMachine{NewID: "m-1", BootID: "b", SessionHash: "s", MAC: "52:54:00:00:00:01", Inventory: inv})
	request := fmt.Sprintf(`{"machine_id":"m-1","settings":{"erase":"clear","erase_disks":[%q]}`, inv.Disks[0].Serial)
	preview := answer(t, s, "POST", "/api/v1/plan", request+"}", 200)
	approve := fmt.Sprintf(`%s,"approve":{"plan_hash":%q,"confirm_serial":%q,"disks":1}}`, request, preview["plan_hash"], inv.Disks[0].Serial)
	id := fmt.Sprint(answer(t, s, "POST", "/api/v1/tasks", approve, 201)["id"])
	do(fleet.StartInstall{TaskID: id, Generation: 1, PlanHash: fmt.Sprint(preview["plan_hash"]), SessionHash: "s"})
	do(fleet.FinishInstall{TaskID: id, Generation: 1, SessionHash: "s",
		Disks: []wire.DiskErasure{{Disk: inv.Disks[0].ID(), Command: wire.CommandOverwrite, State: wire.EraseDone}}})
	m := answer(t, s, "GET", "/api/v1/machines/m-1", "", 200)
	if m["phase"] != string(types.PhaseDiscovered) || !strings.Contains(fmt.Sprint(m["phase_text"]), "1 disk with data kept") {
		t.Errorf("the machine is %s, %q", m["phase"], m["phase_text"])
	}
}
