package agents

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// fastInstalling starts an install with a fast boot, and returns what reports it as completed.
func (r *rig) fastInstalling() (complete func(refused string)) {
	r.propose(fleet.RaiseLevel{Level: fleet.LevelConsent})
	r.propose(fleet.PutImage{Image: fleet.Image{Name: "fast", OSType: "tiny", Digest: strings.Repeat("cd", 32), SizeBytes: 64 << 20, Sector: 512,
		Facts: &wire.ImageFacts{Version: wire.FactsVersion, Table: "gpt", BIOS: true, UEFI: true, Entry: &wire.BootEntry{}}}})
	report := machineReport()
	session := r.report(report)
	r.propose(fleet.CreateTask{ID: "t-1", TargetMAC: mac, Spec: fleet.SpecOf(fleet.Settings{Image: "fast", FastBoot: true}), PhoneToken: "token-1"})
	hash := r.task("t-1").PlanHash
	r.propose(fleet.DecideTask{TaskID: "t-1", Approved: true, PlanHash: hash, By: "anna"})
	r.propose(fleet.StartInstall{TaskID: "t-1", Generation: 1, PlanHash: hash, SessionHash: r.theMachine().SessionHash})
	return func(refused string) {
		r.post(session, "/api/v1/agent/status", wire.StatusRequest{TaskID: "t-1", Generation: 1, Status: wire.StatusCompleted, Keep: true,
			Progress: &wire.Progress{Stage: wire.StageConfiguring, Percentage: 100}, FastBoot: &wire.FastBootResult{Refused: refused}})
	}
}

func (r *rig) wantBoot(token, form string, status int, entries uint64) {
	r.t.Helper()
	before := r.c.index
	code, body := r.raw("POST", "", "/up/"+token+wire.BootSuffix, []byte(form))
	if code != status || r.c.index-before != entries {
		r.t.Fatalf("%s: status %d and %d entries, want %d and %d: %s", form, code, r.c.index-before, status, entries, body)
	}
}

func (r *rig) wantFastBoot(state fleet.FastBootState) {
	r.t.Helper()
	if f := r.theMachine().FastBoot(); f == nil || f.State != state {
		r.t.Fatalf("the fast boot is %+v, want %s", f, state)
	}
}

func TestOnlyNewsOfABootCostsAnEntry(t *testing.T) {
	r := newRig(t)
	complete := r.fastInstalling()
	r.wantBoot("token-1", "boot=first", http.StatusServiceUnavailable, 0)
	complete("")
	r.wantBoot("token-2", "boot=first", http.StatusNotFound, 0)
	r.wantBoot("token-1", "boot=%", http.StatusBadRequest, 0)
	r.wantBoot("token-1", "boot=first", http.StatusNoContent, 1)
	r.wantBoot("token-1", "boot=first", http.StatusNoContent, 0)
	if r.wantFastBoot(fleet.FastBootRunning); r.task("t-1").CameUp != nil {
		t.Error("a booting system counts as up")
	}
	r.wantBoot("token-1", "boot=later", http.StatusNoContent, 1)
	r.wantBoot("token-1", "boot=later", http.StatusNoContent, 0)
	r.wantFastBoot(fleet.FastBootFirmware)
}

func TestARefusalOfAFastBootIsCleaned(t *testing.T) {
	r := newRig(t)
	r.fastInstalling()("no\x1b[2J kernel")
	r.wantBoot("token-1", "boot=later", http.StatusNoContent, 0)
	if r.wantFastBoot(fleet.FastBootRefused); strings.Contains(r.theMachine().FastBoot().Sentence(), "\x1b") {
		t.Error("the reason can control a terminal")
	}
}

func TestAFastBootIsKeptWithoutTheOtherNodes(t *testing.T) {
	r := newRig(t)
	complete := r.fastInstalling()
	r.cut(true)
	complete("")
	if end, _ := r.c.DeferredFor("t-1"); end.HeardAt.IsZero() {
		t.Error("the time of the fast boot is lost")
	}
	r.wantBoot("token-1", "boot=first", http.StatusNoContent, 0)
	r.rejoin()
	r.wantFastBoot(fleet.FastBootRunning)
}

func TestAReportAfterANetbootComesThroughTheFirmware(t *testing.T) {
	r := newRig(t)
	r.fastInstalling()("")
	netbooted := false
	r.s.cfg.Asked = func(string, time.Time) (firmware, system bool) { return netbooted, true }
	r.raw("POST", "", "/up/token-1", nil)
	r.wantFastBoot(fleet.FastBootRunning)
	netbooted = true
	r.raw("POST", "", "/up/token-1", nil)
	r.wantFastBoot(fleet.FastBootFirmware)
}
