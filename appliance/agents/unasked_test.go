package agents

import (
	"net/http"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func newRigWithShortWait(t *testing.T) *rig {
	r := newRig(t)
	r.s.cfg.ReleaseUnasked = time.Minute
	r.propose(fleet.RaiseLevel{Level: fleet.Level})
	return r
}

var addMachine = fleet.PutMachines{Edits: []fleet.MachineEdit{{NewID: "m-1", RegionID: "dc1", Name: "db", MACs: []string{mac}}}}

func TestHowLongAnIdleServerWaitsInTheAgent(t *testing.T) {
	t.Parallel()
	server := machineReport()
	server.Inventory.Disks[0].Contents = wire.Contents{Table: "gpt", OS: "Debian 12"}
	idOf := func(r *rig) (id string) {
		r.c.View(func(st *fleet.State) { id = st.MachineByMAC(mac).ID })
		return id
	}
	for name, c := range map[string]struct {
		before     func(*rig)
		isFollowed bool
		want       time.Duration
	}{
		"unasked": {func(*rig) {}, false, time.Minute},
		"added":   {func(r *rig) { r.propose(addMachine) }, false, 10 * time.Minute},
		"requested": {func(r *rig) {
			earlier := server
			earlier.BootID = "boot-0000"
			r.report(earlier)
			r.propose(fleet.AskBoot{ID: "n-1", MachineID: idOf(r), Profile: "agent", Token: "token"})
		}, false, 10 * time.Minute},
		"followed": {func(*rig) {}, true, 10 * time.Minute},
	} {
		r := newRigWithShortWait(t)
		c.before(r)
		session := r.report(server)
		var waited time.Duration
		for ; waited < time.Hour; waited += 30 * time.Second {
			if got, _ := r.s.verdict(mac, session, nil); got.Verdict == wire.VerdictReboot {
				break
			}
			if c.isFollowed {
				r.propose(fleet.KeepInAgent{MachineIDs: []string{idOf(r)}})
			}
			r.c.now = r.c.now.Add(30 * time.Second)
		}
		if waited != c.want {
			t.Errorf("%s: got a reboot after %s, want %s", name, waited, c.want)
		}
	}
}

func TestAServerWithHiddenDisksLeavesWithoutQuorum(t *testing.T) {
	t.Parallel()
	for isAdded, want := range map[bool]time.Duration{false: time.Minute, true: 10 * time.Minute} {
		r := newRigWithShortWait(t)
		if isAdded {
			r.propose(addMachine)
		}
		r.cut(true)
		a := r.netboot(false)
		a.req.Inventory.Hidden = []wire.HiddenStorage{{Kind: wire.HiddenRemappedNVMe}}
		a.reportAfter(0, http.StatusServiceUnavailable)
		a.reportAfter(want-time.Second, http.StatusServiceUnavailable)
		a.reportAfter(time.Second, http.StatusUnauthorized)
	}
}
