package agents

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// checkable reports a machine whose agent knows checks.
func (r *rig) checkable() (session string) {
	r.propose(fleet.RaiseLevel{Level: fleet.LevelConsent})
	req := machineReport()
	return r.report(req)
}

func (r *rig) theMachine() (m *fleet.Machine) {
	r.c.View(func(s *fleet.State) { m = s.MachineByMAC(mac) })
	return m
}

func (r *rig) sendLink(session string, up bool) int {
	status, _ := r.post(session, "/api/v1/agent/readings", wire.Readings{Ports: []wire.Port{{MAC: mac, Link: up}}})
	return status
}

func TestReadingsAreCleaned(t *testing.T) {
	r := newRig(t)
	sent := wire.Readings{Disks: make([]wire.DiskHealth, 300), Memory: wire.MemoryHealth{Grade: "splendid", Reason: strings.Repeat("x", 999)},
		Ports: []wire.Port{{MAC: strings.ToUpper(mac), SpeedMbps: -1, Neighbour: &wire.Neighbour{Switch: "leaf\x1b-7"}}}}
	if status, body := r.post(r.checkable(), "/api/v1/agent/readings", sent); status != http.StatusNoContent {
		t.Fatal(status, body)
	}
	got := r.theMachine().Readings
	if len(got.Disks) != maxDisks || got.Memory.Grade != wire.GradeUnknown || len(got.Memory.Reason) != maxString {
		t.Errorf("%d disks, and memory %+v", len(got.Disks), got.Memory)
	}
	if p := got.Ports[0]; p.MAC != mac || p.SpeedMbps != 0 || p.Neighbour.Switch != "leaf-7" {
		t.Errorf("port %+v at %+v", p, p.Neighbour)
	}
	if status := r.sendLink("nobody", true); status != http.StatusUnauthorized {
		t.Errorf("a stranger gets %d", status)
	}
}

func TestABayIsKeptOnceEveryNodeKnowsBays(t *testing.T) {
	r := newRig(t)
	session := r.checkable()
	sent := wire.Readings{Disks: []wire.DiskHealth{{Grade: wire.GradeGood, Place: wire.DiskPlace{Bay: "3"}}}}
	before := r.c.index
	for range 2 {
		r.post(session, "/api/v1/agent/readings", sent)
	}
	if got := r.theMachine().Readings.Disks[0].Place; got.Bay != "" || r.c.index != before+1 {
		t.Errorf("with older nodes, the place is %q after %d entries", got, r.c.index-before)
	}
	r.propose(fleet.RaiseLevel{Level: fleet.LevelPlans})
	r.post(session, "/api/v1/agent/readings", sent)
	if got := r.theMachine().Readings.Disks[0].Place; got.Bay != "3" {
		t.Errorf("after the upgrade, the place is %q", got)
	}
}

func TestAFlappingCableCannotFloodTheLog(t *testing.T) {
	r := newRig(t)
	session := r.checkable()
	before := r.c.index
	for range 30 {
		r.sendLink(session, true)
	}
	if entries := r.c.index - before; entries != 1 {
		t.Fatalf("the same readings made %d entries", entries)
	}
	for i := range 50 {
		r.sendLink(session, i%2 == 1)
	}
	if entries := r.c.index - before; entries != 1+readingsBurst {
		t.Errorf("%d entries", entries)
	}
	if status := r.sendLink(session, false); status != http.StatusTooManyRequests {
		t.Errorf("one more gets %d", status)
	}
	r.c.now = r.c.now.Add(readingsPause)
	if status := r.sendLink(session, false); status != http.StatusNoContent || r.theMachine().Readings.Ports[0].Link {
		t.Errorf("after the pause it gets %d", status)
	}
	r.c.now = r.c.now.Add(time.Second)
	r.propose(fleet.AskCheck{Check: wire.Check{ID: "c1", Seconds: 5}, MachineIDs: []string{r.theMachine().ID}})
	if status := r.sendLink(session, true); status != http.StatusNoContent {
		t.Errorf("the readings of a check get %d", status)
	}
}

func TestACheckIsOrderedUntilItIsAnswered(t *testing.T) {
	r := newRig(t)
	session := r.checkable()
	fetch := func(count string) (int, string) {
		return r.raw("GET", session, "/api/v1/agent/check/bytes?count="+count, nil)
	}
	if status, _ := fetch("10"); status != http.StatusConflict {
		t.Errorf("without a check, bytes get %d", status)
	}
	asked := wire.Check{ID: "c1", Seconds: 5}
	r.propose(fleet.AskCheck{Check: asked, MachineIDs: []string{r.theMachine().ID}})
	for range 2 {
		if res := r.poll(session); res.Verdict != wire.VerdictCheck || *res.Check != asked {
			t.Fatalf("%+v", res)
		}
	}
	if status, body := fetch("100001"); status != http.StatusOK || len(body) != 100001 {
		t.Errorf("status %d with %d bytes", status, len(body))
	}
	for _, count := range []string{"", "-1", "1073741825", "1e3"} {
		if status, _ := fetch(count); status != http.StatusBadRequest {
			t.Errorf("count %q gets %d", count, status)
		}
	}
	before := r.c.index
	for range 2 {
		if status, body := r.post(session, "/api/v1/agent/check", wire.CheckResult{ID: "c1"}); status != http.StatusNoContent {
			t.Fatal(status, body)
		}
	}
	if got := r.theMachine().Checked; r.c.index != before+1 || got.Link.Grade != wire.GradeUnknown {
		t.Errorf("%d entries, and result %+v", r.c.index-before, got)
	}
	if res := r.poll(session); res.Verdict != wire.VerdictWait {
		t.Errorf("afterwards: %+v", res)
	}
}

func TestAnUnreadableDiskIsBad(t *testing.T) {
	const failure = "sector 0 cannot be read"
	unreadable := wire.Disk{Serial: "D1", Contents: wire.Contents{Unreadable: failure}}
	stick := unreadable
	stick.Removable = true
	for name, c := range map[string]struct {
		disks  []wire.Disk
		reason string // of the agent
		want   wire.Grade
	}{
		"unreadable":      {disks: []wire.Disk{unreadable}, want: wire.GradeBad},
		"a passive path":  {disks: []wire.Disk{unreadable, {Serial: "D1"}}, want: wire.GradeUnknown},
		"removable":       {disks: []wire.Disk{stick}, want: wire.GradeUnknown},
		"being sanitized": {disks: []wire.Disk{unreadable}, reason: failure, want: wire.GradeUnknown},
	} {
		r, req := newRig(t), machineReport()
		r.propose(fleet.RaiseLevel{Level: fleet.Level})
		req.Inventory.Version, req.Inventory.Disks = wire.InventoryVersion, c.disks
		sent := wire.Readings{Disks: []wire.DiskHealth{{Disk: unreadable.ID(), Reason: c.reason}}}
		r.post(r.report(req), "/api/v1/agent/readings", sent)
		m := r.theMachine()
		if got := m.Readings.Disks[0].Grade; got != c.want || (len(m.Faults()) > 0) != (c.want == wire.GradeBad) {
			t.Errorf("%s: the grade is %s with faults %v, want %s", name, got, m.Faults(), c.want)
		}
	}
}
