package power

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// addInBIOSJob adds a Dell whose BIOS job runs until its faults are cleared, and asks for a reboot into a profile.
func (r *rig) addInBIOSJob() *host {
	h := r.newHostOf(bmcsim.Dell, "redfish", false)
	r.do(fleet.PutBMC{MachineID: h.id, Address: &h.address})
	r.want(h, "", "")
	r.check(h.SetFaults("bios-job-hangs"))
	ctx := r.t.Context()
	r.check(r.controller.WithBIOS(ctx, r.machine(h), func(editor bmc.BIOSEditor, _ fleet.PowerReading) error {
		b, err := editor.BIOS(ctx)
		r.check(err)
		return editor.StageBIOS(ctx, b, map[string]any{"AssetTag": "a"})
	}))
	r.do(fleet.AskPower{MachineID: h.id, Action: fleet.PowerOn})
	r.want(h, "disk", "")
	r.do(fleet.AskBoot{ID: "b1", MachineID: h.id, Profile: "rescue", Token: "t", Restart: true, Power: fleet.ChangeRestart})
	return h
}

func TestBIOSJobDelaysAnApprovedReboot(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(c *Controller) { c.waits.agent = time.Millisecond })
	h := r.addInBIOSJob()
	logins := h.State().Logins
	r.Until("the job has been polled", func() bool { return h.State().Logins > logins+3 })
	if p := r.machine(h).Power; h.history() != "disk" || p.Request == nil {
		t.Fatalf("during the job: did %q with power %+v, want a request that waits", h.history(), p)
	}
	r.check(h.SetFaults())
	r.want(h, "disk button off netboot", "")
}

func TestBIOSJobThatHangsIsEndedOnlyByHard(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(c *Controller) {
		c.waits.agent = time.Millisecond
		c.waits.biosJob = time.Millisecond
	})
	h := r.addInBIOSJob()
	r.want(h, "disk", "busy")
	r.do(fleet.AskPower{MachineID: h.id, Action: fleet.PowerOff})
	r.want(h, "disk", "busy")
	r.do(fleet.AskPower{MachineID: h.id, Action: fleet.PowerOff, Hard: true})
	r.want(h, "disk off", "")
}
