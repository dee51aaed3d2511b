//go:build system

package journey

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// approveWith installs a waiting machine with these settings, and returns the task as it was reviewed.
func (r *rack) approveWith(mac string, settings map[string]any) task {
	r.t.Helper()
	var made task
	r.mustCall("POST", "/api/v1/tasks", map[string]any{"target_mac": mac, "settings": settings}, &made)
	if made.Plan == nil {
		r.t.Fatalf("there is no plan: %s", made.Problem)
	}
	r.t.Logf("the plan says:\n%s", strings.Join(append(made.Plan.Notes, made.Plan.Warnings...), "\n"))
	approval := made.approval()
	approval["disks"] = len(made.Plan.Disks())
	r.mustCall("PUT", "/api/v1/tasks/"+made.ID+"/approve", approval, nil)
	return made
}

// awaitFastBoot waits until the node says this of the machine's fast boot.
func (r *rack) awaitFastBoot(mac string, want fleet.FastBootState) *fleet.FastBoot {
	r.t.Helper()
	var m struct{ Installed fleet.Installed }
	r.await("the fast boot is "+string(want), func() bool {
		r.call("GET", "/api/v1/machines/"+mac, nil, &m)
		now := m.Installed.FastBoot
		if now != nil && now.State == fleet.FastBootRefused {
			r.t.Fatalf("the machine %s", now.Sentence())
		}
		return now != nil && now.State == want
	})
	return m.Installed.FastBoot
}

// notThroughFirmware checks that the firmware has said nothing since that byte of the console.
func (r *rack) notThroughFirmware(name string, from int) {
	r.t.Helper()
	said := r.said(name, from)
	for _, firmware := range []string{"SeaBIOS", "iPXE", "BdsDxe"} {
		if strings.Contains(said, firmware) {
			r.t.Fatalf("%s has gone through its firmware:\n%s", name, said)
		}
	}
}

func TestAFastBootSkipsTheFirmwareOnce(t *testing.T) {
	r := newRack(t, lab.Options{})
	m := r.state().Machines[0]
	r.powerOn(m.Name)
	r.machineOf(m.MAC)
	waiting := len(r.console(m.Name))
	made := r.approveWith(m.MAC, map[string]any{"image": "tiny", "fast_boot": true})
	r.until(made.ID, "comes up", cameUp)
	r.notThroughFirmware(m.Name, waiting)
	r.awaitFastBoot(m.MAC, fleet.FastBootRunning)
	if shown := r.run(r.lpmos("machine", "show", m.MAC)); !strings.Contains(shown, "has not done a full reboot") {
		t.Error("machine show does not say that the firmware has yet to start the system")
	}

	r.do(r.c.Reset(r.ctx, m.Name))
	r.awaitFastBoot(m.MAC, fleet.FastBootFirmware)
}
