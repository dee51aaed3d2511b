package agents

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// losable returns a switch that makes every image and file unavailable.
func (r *rig) losable() *atomic.Bool {
	var lost atomic.Bool
	r.s.cfg.Ready = func(_ context.Context, _ *fleet.Machine, c fleet.Content) error {
		if lost.Load() {
			return errors.New("nobody has " + c.Title)
		}
		return nil
	}
	return &lost
}

func TestAnInstallWaitsForItsImage(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	lost := r.losable()
	session, g := r.approved()
	start := func(want int, status wire.Status) {
		t.Helper()
		code, body := r.post(session, "/api/v1/agent/status", wire.StatusRequest{TaskID: g.TaskID, Generation: g.Generation, PlanHash: g.PlanHash, Status: wire.StatusInstalling})
		if got := r.task(g.TaskID).Status; code != want || got != status {
			t.Fatalf("%d %s, and the task is %s; want %d and %s", code, body, got, want, status)
		}
	}
	lost.Store(true) // after the grant
	start(http.StatusConflict, wire.StatusApproved)
	if res := r.poll(session); res.Verdict != wire.VerdictWait || !strings.Contains(res.Reason, "nobody has image tiny") {
		t.Errorf("without the image: %+v", res)
	}
	lost.Store(false)
	granted(t, r.poll(session))
	start(http.StatusNoContent, wire.StatusInstalling)
	lost.Store(true) // an install that has begun goes on
	granted(t, r.poll(session))
	start(http.StatusNoContent, wire.StatusInstalling)
}

func TestAProfileThatErasesWaitsForItsFiles(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	lost := r.losable()
	r.report(machineReport())
	p := r.propose(fleet.PutProfile{Profile: fleet.Profile{Name: "d-i", Kind: fleet.ProfileKernel, Erases: true,
		Kernel: &fleet.ProfileFile{Name: "linux", Digest: strings.Repeat("aa", 32), SizeBytes: 9}}}).(*fleet.Profile)
	m := r.c.state.MachineByMAC(mac)
	plan, err := r.c.state.BootPlan(m, p, &fleet.NextBoot{})
	if err != nil {
		t.Fatal(err)
	}
	r.propose(fleet.AskBoot{ID: "w1", MachineID: m.ID, Profile: "d-i", Token: "tok1", By: "ann",
		Approve: &fleet.Decision{PlanHash: plan.Hash(), ConfirmSerial: plan.Erase.Serial, By: "ann"}})
	session := r.report(machineReport())
	lost.Store(true)
	if res := r.poll(session); res.Verdict != wire.VerdictWait || !strings.Contains(res.Reason, "file linux of profile d-i") {
		t.Errorf("without its file: %+v", res)
	}
	lost.Store(false)
	if res := r.poll(session); res.Verdict != wire.VerdictReboot {
		t.Errorf("with its file: %+v", res)
	}
}
