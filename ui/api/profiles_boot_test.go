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
