package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

func (r reviewRack) bootApproval() string {
	r.Helper()
	preview, refusal := getReview[types.BootPreview](r, "GET /machines/m0/boot?profile=ks", "")
	if preview.PlanHash == "" {
		r.Fatalf("got no plan: %s%s", refusal, preview.Problem)
	}
	return fmt.Sprintf(`{"profile":"ks","plan_hash":%q}`, preview.PlanHash)
}

func TestTheBootRouteTakesASecondApproval(t *testing.T) {
	t.Parallel()
	for name, approveFirst := range map[string]func(reviewRack){
		"of a task": func(r reviewRack) { r.ask("POST /machines/m0/boot", r.bootApproval(), 200, "first_word") },
		"of a boot from an earlier release": func(r reviewRack) {
			var plan wire.Plan
			r.node.Cluster.View(func(st *fleet.State) { plan, _ = st.BootPlan(st.Machine("m0"), st.Profile("ks"), &fleet.NextBoot{}) })
			r.propose(fleet.AskBoot{ID: "b1", MachineID: "m0", Profile: "ks", Token: "token", By: "ann", Approve: &fleet.Decision{PlanHash: plan.Hash()}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReviewRack(t)
			r.ask("PUT /policy", `{"approval_cap":10,"approval_window_minutes":10,"second_approver":"always"}`, 200)
			approveFirst(r)
			r.ask("POST /machines/m0/boot", r.bootApproval(), 409, "a second approver is required")
			bob := reviewRack{r.as("bob", people.Admin)}
			bob.ask("POST /machines/m0/boot", bob.bootApproval(), 200, "after its disks are verified")
			r.propose(reviewReport(0, "second"))
			var boot fleet.BootDecision
			r.node.Cluster.View(func(st *fleet.State) { boot = st.Boot(reviewReport(0, "").MAC) })
			if boot.Action != fleet.BootOnce {
				t.Errorf("got boot %+v, want the installer", boot)
			}
			if m, _ := getReview[types.Machine](r, "DELETE /machines/m0/boot", ""); m.NextBoot != nil {
				t.Errorf("got next_boot %+v after a cancel", m.NextBoot)
			}
		})
	}
}

func TestAProfileOverridesAPresetsImageAndDropsNoOtherSetting(t *testing.T) {
	r := newReviewRack(t)
	row := r.reviewOfMany("POST /batches/plan", `{"machines":["m0"],"settings":{"profile":"ks"}}`).row
	if !strings.Contains(row.Problem, "--without additional-networks") {
		t.Errorf("got problem %q, want a refusal of the preset's network", row.Problem)
	}
	row = r.reviewOfMany("POST /batches/plan", `{"machines":["m0"],"settings":{"profile":"ks"},"without":["additional_networks"]}`).row
	if row.PlanHash == "" || row.Profile != "ks" || !row.NoReport {
		t.Errorf("got row %+v, want a plan for a profile that does not report", row)
	}
	r.ask("PUT /presets/esx", `{"profile":"ks"}`, 200)
	r.ask("PUT /presets/bad", `{"profile":"rescue"}`, 400, "installs nothing")
	row = r.reviewOfMany("POST /batches/plan", `{"machines":["m0"],"preset":"esx","settings":{"image":"tiny"}}`).row
	if row.Image != "tiny" || row.Profile != "" {
		t.Errorf("got image %q and profile %q, want only the image", row.Image, row.Profile)
	}
}

func TestAPoolInstallsNoProfile(t *testing.T) {
	r := newReviewRack(t)
	r.ask("PUT /pools/lab", `{"machines":["m0"]}`, 200)
	r.ask("POST /pools/lab/allocate", `{"purpose":"test","count":1,"install":{"settings":{"profile":"ks"}}}`, 400, "cannot install with profile ks")

	// Terraform's plan and apply.
	r.ask("PUT /presets/esx", `{"profile":"ks"}`, 200)
	for _, route := range []string{"POST /pools/lab/check", "POST /pools/lab/allocate"} {
		r.ask(route, `{"purpose":"test","count":1,"install":{"preset":"esx"}}`, 400, "cannot install with profile ks")
	}
	r.ask("POST /pools/lab/check", `{"purpose":"test","count":1,"install":{"preset":"esx","settings":{"image":"tiny"}}}`, 200)
}

func TestTheBootPreviewWithholdsTheUserDataOfAWaitingTask(t *testing.T) {
	r := newReviewRack(t)
	kernel := fleet.ProfileFile{Name: "linux", Digest: strings.Repeat("c", 64), SizeBytes: 1}
	r.propose(fleet.PutProfile{Profile: fleet.Profile{Name: "ks", Kind: fleet.ProfileKernel, Kernel: &kernel, Erases: true, Args: "{{disk}} {{user_data}}"}})
	spec := fleet.SpecOf(fleet.Settings{Profile: "ks", UserData: "#cloud-config\npassword: hunter2"})
	r.propose(fleet.CreateTask{ID: "t1", TargetMAC: reviewReport(0, "").MAC, PhoneToken: "token", Spec: spec})
	preview, refusal := getReview[types.BootPreview](r, "GET /machines/m0/boot?profile=ks", "")
	if preview.Plan == nil || strings.Contains(preview.Plan.FirstBoot.UserData, "hunter2") {
		t.Errorf("got plan %+v and refusal %q, want a plan without the user data", preview.Plan, refusal)
	}
}

func TestAMachineWhoseInstallerFailedIsReinstalledFromItsPreset(t *testing.T) {
	r := newReviewRack(t)
	kernel := fleet.ProfileFile{Name: "linux", Digest: strings.Repeat("c", 64), SizeBytes: 1}
	r.propose(fleet.PutProfile{Profile: fleet.Profile{Name: "ks", Kind: fleet.ProfileKernel, Kernel: &kernel, Erases: true, Args: "{{disk}} {{up}}"}})
	r.ask("PUT /presets/esx", `{"profile":"ks"}`, 200)
	mac, spec := reviewReport(0, "").MAC, fleet.SpecOf(fleet.Settings{Profile: "ks"})
	spec.Preset = "esx"
	r.propose(fleet.CreateTask{ID: "t1", TargetMAC: mac, PhoneToken: "token", Spec: spec})
	r.ask("POST /machines/m0/boot", r.bootApproval(), 200)
	r.propose(reviewReport(0, "first"))
	r.propose(fleet.TakeBoot{MAC: mac, ID: "t1/1"})
	r.propose(reviewReport(0, "second"))

	row := r.reviewOfMany("POST /batches/plan", `{"machines":["m0"],"reinstall":true}`).row
	if row.PlanHash == "" || row.Profile != "ks" {
		t.Errorf("got row %+v, want a plan for the profile", row)
	}
	r.node.Cluster.View(func(st *fleet.State) {
		if view.InstallPlan(st, st.Machine("m0")) == nil {
			t.Error("the plan of the failed task is taken for deleted")
		}
	})
}

func (r reviewRack) putAnswers(text string) {
	r.propose(fleet.PutProfile{Profile: fleet.Profile{Name: "ks", Kind: fleet.ProfileScript, Script: "#!ipxe\nchain {{answers}}a\n", Erases: true,
		Answers: []fleet.AnswerFile{{Name: "a", Text: text}}}})
}

// batchOfRow is a request that approves the reviewed plan of m0. fields and planFields end with a comma.
func batchOfRow(row types.ReviewRow, fields, planFields string) string {
	return fmt.Sprintf(`{%s"confirm":%d,"plans":[{%s"machine_id":"m0","plan_hash":%q,"disks":%[2]d}]}`,
		fields, row.Disks, planFields, row.PlanHash)
}

func TestAnswersWithoutALoginNeedAllowLockout(t *testing.T) {
	newRack := func(t *testing.T) reviewRack {
		r := newReviewRack(t)
		r.putAnswers("rootpw --lock\nignoredisk --only-use={{disk}}")
		r.ask("PUT /presets/own", `{"profile":"ks"}`, 200)
		return r
	}
	t.Run("batch", func(t *testing.T) {
		r := newRack(t)
		row := r.reviewOfMany("POST /batches/plan", `{"machines":["m0"],"preset":"own"}`).row
		r.ask("POST /batches", batchOfRow(row, `"preset":"own",`, ""), 412, "--allow-lockout", "no SSH key or password")
		r.ask("POST /batches", batchOfRow(row, `"preset":"own","allow_lockout":true,`, ""), 201)
	})
	t.Run("task", func(t *testing.T) {
		r := newRack(t)
		r.propose(fleet.CreateTask{ID: "t1", TargetMAC: reviewReport(0, "").MAC, PhoneToken: "token", Spec: fleet.SpecOf(fleet.Settings{Profile: "ks"})})
		approval := fmt.Sprintf(`"approved":true,"disks":1,"plan_hash":%q`, r.latestTask().PlanHash)
		r.ask("PUT /tasks/t1/approve", "{"+approval+"}", 409, "--allow-lockout", "no SSH key or password")
		r.ask("PUT /tasks/t1/approve", "{"+approval+`,"allow_lockout":true}`, 200)
	})
	t.Run("the boot route only warns", func(t *testing.T) {
		r := newRack(t)
		r.ask("POST /machines/m0/boot", r.bootApproval(), 200)
	})
}

// rackAfterInstaller returns a rack whose m0 runs the OS of an installer that had args. change edits its two disks.
func rackAfterInstaller(t *testing.T, args string, change func([]wire.Disk)) reviewRack {
	r := newReviewRack(t)
	kernel := fleet.ProfileFile{Name: "linux", Digest: strings.Repeat("c", 64), SizeBytes: 1}
	r.propose(fleet.PutProfile{Profile: fleet.Profile{Name: "ks", Kind: fleet.ProfileKernel, Kernel: &kernel, Erases: true, Args: args}})
	report := func(session string) {
		rep := reviewReport(0, session)
		change(rep.Inventory.Disks)
		r.propose(rep)
	}
	report("second")
	mac := reviewReport(0, "").MAC
	r.propose(fleet.CreateTask{ID: "t1", TargetMAC: mac, PhoneToken: "token", Spec: fleet.SpecOf(fleet.Settings{Profile: "ks", Disk: "smallest"})})
	task := r.latestTask()
	r.propose(fleet.DecideTask{TaskID: "t1", Approved: true, PlanHash: task.PlanHash, Disks: len(task.Plan.Disks())})
	report("third")
	r.propose(fleet.TakeBoot{MAC: mac, ID: "t1/1"})
	r.propose(fleet.ReportUp{PhoneToken: "token"})
	return r
}

const reinstallInAdvance = `"reinstall":true,"next_boot":true,`

func TestAnyContentsAfterAnInstallerNeedsHasDataOnlyForOtherDisks(t *testing.T) {
	useSecondDisk := func(disks []wire.Disk) { disks[1].Contents = wire.Contents{Signatures: []string{"xfs"}} }
	for name, c := range map[string]struct {
		args         string
		change       func([]wire.Disk)
		needsHasData bool
	}{
		"only the OS disk":            {"{{disk}} {{up}}", useSecondDisk, false},
		"a used disk too":             {"{{up}}", useSecondDisk, true},
		"a disk that may be used too": {"{{up}}", func([]wire.Disk) {}, true},
	} {
		t.Run(name, func(t *testing.T) {
			r := rackAfterInstaller(t, c.args, c.change)
			row := r.reviewOfMany("POST /batches/plan", "{"+reinstallInAdvance+`"machines":["m0"]}`).row
			if row.AnyContents == nil || !row.AnyContents.Required || row.AnyContents.MayExceedOldOS() != c.needsHasData {
				t.Fatalf("got any_contents %+v and problem %q, want has_data to be needed: %t", row.AnyContents, row.Problem, c.needsHasData)
			}
			fields, planFields := reinstallInAdvance+`"any_contents":true,`, ""
			if c.needsHasData {
				r.ask("POST /batches", batchOfRow(row, fields, ""), 412, "has_data")
				planFields = `"has_data":true,`
			}
			r.ask("POST /batches", batchOfRow(row, fields, planFields), 201)
		})
	}
}

func TestAnyContentsIsNotSuggestedForADiskWithoutAnIdentity(t *testing.T) {
	for name, serial := range map[string]string{"no serial number": "", "the serial number of m1's disk": "SMALL1"} {
		t.Run(name, func(t *testing.T) {
			r := rackAfterInstaller(t, "{{disk}} {{up}}", func(disks []wire.Disk) {
				disks[0].Serial, disks[0].WWN, disks[0].Path = serial, "", "pci-0000:00:1f.2-ata-1"
			})
			got := r.reviewOfMany("POST /batches/plan", "{"+reinstallInAdvance+`"machines":["m0"]}`)
			if !strings.Contains(got.row.Problem, "boot the agent first") || strings.Contains(got.text, "--any-contents") {
				t.Errorf("got %s, want a refusal that suggests only the agent", got.text)
			}
		})
	}
}

func TestAReportWithoutAHostnameLogsNoName(t *testing.T) {
	logs := rackAfterInstaller(t, "{{disk}} {{up}}", func([]wire.Disk) {}).latestTask().Logs
	if got, want := logs[len(logs)-1].Text, "the installed OS booted from local disk"; got != want {
		t.Errorf("got log line %q, want %q", got, want)
	}
}
