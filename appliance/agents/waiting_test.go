package agents

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// netbooted is an agent that repeats its first report.
type netbooted struct {
	r       *rig
	session string
	req     wire.ReportRequest
}

func (r *rig) netboot(hasOS bool) netbooted {
	req := machineReport()
	req.Claim = r.claim(mac)
	if hasOS {
		req.Inventory.Disks[0].Contents = wire.Contents{Table: "gpt", OS: "Debian 12"}
	}
	return netbooted{r, r.caller("").Session(), req}
}

func (a netbooted) reportAfter(d time.Duration, want int) string {
	a.r.t.Helper()
	a.r.c.now = a.r.c.now.Add(d)
	got, body := a.r.post(a.session, "/api/v1/agent/report", a.req)
	if got != want {
		a.r.t.Fatalf("report: got %d %s, want %d", got, body, want)
	}
	return body
}

func (r *rig) wantReleased(when string, want bool) {
	r.t.Helper()
	if got := r.s.Released(mac); got != want {
		r.t.Errorf("%s: got released %t, want %t", when, got, want)
	}
}

func TestAServerGoesBackToItsDiskWithoutQuorum(t *testing.T) {
	t.Parallel()
	for _, declared := range []bool{false, true} {
		r := newRig(t)
		if declared {
			r.propose(fleet.RaiseLevel{Level: fleet.Level})
			r.propose(fleet.PutMachines{Edits: []fleet.MachineEdit{{NewID: "m-1", RegionID: "dc1", Name: "db", MACs: []string{mac}}}})
		}
		r.cut(true)
		index, a := r.c.index, r.netboot(true)
		a.reportAfter(0, http.StatusServiceUnavailable)
		a.reportAfter(9*time.Minute, http.StatusServiceUnavailable)
		r.wantReleased("before release_after", false)
		if got := r.s.Waiting(); len(got) != 1 || got[0].MAC != mac || got[0].Inventory == nil || (got[0].MachineID != "") != declared {
			t.Errorf("got waiting %+v, want the machine with its inventory", got)
		}
		if body := a.reportAfter(2*time.Minute, http.StatusUnauthorized); !strings.Contains(body, "local disk") {
			t.Errorf("got %s, want the reason", body)
		}
		r.c.now = r.c.now.Add(7 * 24 * time.Hour)
		if got := r.s.Waiting(); len(got) != 0 || r.c.index != index || len(r.c.deferred) != 0 {
			t.Errorf("got %d waiting, %d entries and %d deferred, want none", len(got), r.c.index-index, len(r.c.deferred))
		}
		r.wantReleased("a week later", true)
		r.rejoin()
		r.wantReleased("after the outage", false)
	}
}

func TestAReleaseOutlastsTheOutageOnlyForTheReboot(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.cut(true)
	a := r.netboot(true)
	a.reportAfter(0, http.StatusServiceUnavailable)
	a.reportAfter(10*time.Minute, http.StatusUnauthorized)
	r.rejoin()
	r.wantReleased("during its reboot", true)
	r.propose(fleet.CreateTask{ID: "t-1", TargetMAC: mac, Spec: fleet.Spec{Settings: fleet.Settings{Image: "tiny"}}, PhoneToken: "token-1"})
	r.wantReleased("with a task", false)
}

func TestAMachineThatIsBlankOrHasATaskWaitsForQuorum(t *testing.T) {
	t.Parallel()
	for _, hasTask := range []bool{false, true} {
		r := newRig(t)
		if hasTask {
			r.propose(fleet.CreateTask{ID: "t-1", TargetMAC: mac, Spec: fleet.Spec{Settings: fleet.Settings{Image: "tiny"}}, PhoneToken: "token-1"})
		}
		r.cut(true)
		a := r.netboot(hasTask)
		a.reportAfter(0, http.StatusServiceUnavailable)
		a.reportAfter(7*24*time.Hour, http.StatusServiceUnavailable)
		r.wantReleased("after a week", false)
		r.rejoin()
		// Its claim code has expired long ago, and counts only for the agent that presented it in time.
		netbooted{r, r.caller("").Session(), a.req}.reportAfter(0, http.StatusUnauthorized)
		a.reportAfter(0, http.StatusOK)
		if got := r.s.Waiting(); len(got) != 0 {
			t.Errorf("got waiting %+v, want none", got)
		}
	}
}

func TestAClaimCodeThatWasNeverValidHereStartsNoSession(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.cut(true)
	a := r.netboot(false)
	forged := a
	forged.req.Claim = r.claim("52:54:00:00:00:99")
	forged.reportAfter(0, http.StatusServiceUnavailable)
	if got := r.s.Waiting(); len(got) != 0 {
		t.Errorf("with another machine's code: got waiting %+v, want none", got)
	}
	a.reportAfter(time.Hour, http.StatusServiceUnavailable) // as after a restart of the node
	if got := r.s.Waiting(); len(got) != 1 {
		t.Errorf("with an expired code: got waiting %+v, want one", got)
	}
	r.rejoin()
	a.reportAfter(0, http.StatusUnauthorized)
}

func TestAWaitingAgentCanBeRestarted(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.cut(true)
	a := r.netboot(false)
	if r.s.Restart(mac, "rescue") {
		t.Error("got a restart of an agent that has not reported, want none")
	}
	a.reportAfter(0, http.StatusServiceUnavailable)
	if !r.s.Restart(mac, "it boots the rescue system") {
		t.Fatal("got no restart, want one")
	}
	if body := a.reportAfter(time.Second, http.StatusUnauthorized); !strings.Contains(body, "rescue system") {
		t.Errorf("got %s, want the reason", body)
	}
	r.netboot(false).reportAfter(time.Minute, http.StatusServiceUnavailable)
}

func TestWaitingAgentsTakeBoundedMemory(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.cut(true)
	inv := machineReport().Inventory
	inv.System.Vendor = strings.Repeat("x", 5000)
	keep := func(n int) {
		from := fmt.Sprintf("52:54:00:00:%02x:%02x", n>>8, n&0xff)
		if err := r.s.keepWaiting(unrecorded{session: from, mac: from, claim: Claim{MAC: from}, inventory: inv}); err != nil {
			t.Fatal(err)
		}
	}
	for n := range maxWaiting + 10 {
		keep(n)
	}
	all := r.s.Waiting()
	if len(all) != maxWaiting || r.s.waiting.bytes > maxWaitingBytes || all[len(all)-1].Inventory != nil {
		t.Errorf("got %d agents with %d bytes, want %d with at most %d", len(all), r.s.waiting.bytes, maxWaiting, maxWaitingBytes)
	}
	r.c.now = r.c.now.Add(waitingSilence)
	keep(maxWaiting)
	if got := len(r.s.waiting.byMAC); got != 1 || r.s.waiting.bytes > 10_000 {
		t.Errorf("after the others have gone: got %d agents with %d bytes, want 1", got, r.s.waiting.bytes)
	}
}

func TestAServerWithAnUnapprovedTaskGoesBackToItsDiskIfTheTaskCanWait(t *testing.T) {
	t.Parallel()
	for _, canWait := range []bool{false, true} {
		r := newRig(t)
		r.s.cfg.CanWait = func(*fleet.Machine, *fleet.Task, string) bool { return canWait }
		a := r.netboot(true)
		a.reportAfter(0, http.StatusOK)
		r.propose(fleet.CreateTask{ID: "t-1", TargetMAC: mac, Spec: fleet.Spec{Settings: fleet.Settings{Image: "tiny"}}, PhoneToken: "token-1"})
		r.cut(true)
		if got := r.poll(a.session); (got.Verdict == wire.VerdictReport) != canWait {
			t.Errorf("can wait %t: got %+v", canWait, got)
		}
		a.reportAfter(0, http.StatusServiceUnavailable)
		if _, waits, rebooted := r.s.Unrecorded(mac); !waits || rebooted {
			t.Errorf("got waits %t and rebooted %t, want a waiting agent", waits, rebooted)
		}
		a.reportAfter(10*time.Minute, map[bool]int{false: http.StatusServiceUnavailable, true: http.StatusUnauthorized}[canWait])
		r.wantReleased("after release_after", canWait)
		if hasLeft := slices.Contains(r.c.deferred, fleet.Body(fleet.LeaveAgent{SessionHash: a.session})); hasLeft != canWait {
			t.Errorf("can wait %t: got the deferred commands %v", canWait, r.c.deferred)
		}
	}
}
