package api_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
)

const answerTemplate = "rootpw --iscrypted SECRET-HASH\n{{network:kickstart}}\nignoredisk --only-use={{disk}}\n# {{name}} {{mac}} {{address}}\ncurl {{up}}\n"

func (r batchRack) netbootForInstaller(boot string) {
	const mac = "52:54:00:07:00:00"
	r.propose(fleet.ReportMachine{NewID: "m0", BootID: boot, SessionHash: boot, MAC: mac, IP: "10.0.0.9", Inventory: wire.Inventory{
		Version: wire.InventoryVersion, System: wire.System{Serial: "SER0"}, NICs: []wire.NIC{{Name: "eth0", MAC: mac}},
		Disks: []wire.Disk{{Name: "sda", Transport: "sata", Serial: "DISK0", WWN: "naa.5002538e00001000", SizeBytes: 1 << 40}}}})
}

func (r batchRack) addInstaller(files ...fleet.AnswerFile) {
	r.propose(fleet.PutProfile{Profile: fleet.Profile{Name: "ks", Kind: fleet.ProfileScript, Erases: true,
		Script: "#!ipxe\nchain {{answers}}ks.cfg\n", Answers: files}})
}

func TestShownAnswersAreWhatTheInstallerGets(t *testing.T) {
	r := newBatchRack(t, 0)
	r.netbootForInstaller("first")
	r.addInstaller(fleet.AnswerFile{Name: "ks.cfg", Text: answerTemplate})
	request := types.BatchRequest{Machines: []string{"m0"}, Settings: fleet.Settings{Profile: "ks", Names: "web"}}
	r.ask("POST /batches/plan", request, 200, "!SECRET-HASH")
	request.ShowAnswers = true
	r.as("hana", people.Holder).ask("POST /batches/plan", request, 403, "!SECRET-HASH")
	response := r.as("otto", people.Operator).ask("POST /batches/plan", request, 200, "chain http://NODE/boot/answer/TOKEN/ks.cfg")
	var review types.Review
	if err := json.Unmarshal(response, &review); err != nil {
		t.Fatal(err)
	}
	shown := review.Machines[0].Answers.Files[0].Text

	r.ask("POST /batches", types.NewBatch{Settings: request.Settings, BatchApproval: r.tick(response)}, 201, "!SECRET-HASH")
	task := r.taskOn(0)
	r.ask("GET /tasks/"+task.ID+"/answers", nil, 200, "SECRET-HASH", "!"+task.PhoneToken)
	r.as("vera", people.Viewer).ask("GET /tasks/"+task.ID+"/answers", nil, 403, "!SECRET-HASH")
	r.ask("GET /tasks/"+task.ID, nil, 200, "!SECRET-HASH")
	r.ask("GET /audit", nil, 200, "!SECRET-HASH")

	r.netbootForInstaller("second")
	r.propose(fleet.TakeBoot{MAC: "52:54:00:07:00:00", ID: fleet.BootOfTask(r.taskOn(0)).ID})
	r.node.Cluster.View(func(st *fleet.State) {
		served, _, err := st.AnswerFor(task.PhoneToken, "ks.cfg", "http://NODE", "10.0.0.9", r.node.Clock.Now())
		if err != nil || served != strings.ReplaceAll(shown, "TOKEN", task.PhoneToken) {
			t.Errorf("the preview had\n%s\nbut the installer got (%v)\n%s", shown, err, served)
		}
	})
	r.propose(fleet.ReportUp{PhoneToken: task.PhoneToken})
	r.ask("GET /tasks/"+task.ID+"/answers", nil, 409, "has ended")
}

func TestTooManyAnswersAreRefused(t *testing.T) {
	r := newBatchRack(t, 40)
	files := []fleet.AnswerFile{{Name: "ks.cfg", Text: "{{up}}"}}
	for i := range 15 {
		files = append(files, fleet.AnswerFile{Name: fmt.Sprint("part", i), Text: strings.Repeat("x", 64<<10)})
	}
	r.addInstaller(files...)
	r.ask("POST /batches/plan", `{"select": "*", "settings": {"profile": "ks"}, "show_answers": true}`, 400, "exceed 32")
}
