package bmc

import (
	"testing"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
)

func TestBIOSJobStates(t *testing.T) {
	t.Parallel()
	const dell = `"Name": "Configure: BIOS.Setup.1-1", `
	for task, want := range map[string]JobState{
		dell + `"TaskState": "Running"`: JobRunning,
		dell + `"TaskState": "Pending"`: JobScheduled,
		dell + `"TaskState": "Starting", "Messages": [{"Message": "Task successfully scheduled."}]`:                      JobScheduled,
		dell + `"TaskState": "Running", "Oem": {"Dell": {"JobState": "Scheduling"}}`:                                     JobScheduled,
		`"Name": "x", "TaskState": "Starting", "Oem": {"Dell": {"JobState": "Running", "JobType": "BIOSConfiguration"}}`: JobRunning,
		`"Name": "Apply Bios settings", "TaskState": "Running"`:                                                          JobRunning,
		`"Name": "Firmware Update: BIOS", "TaskState": "Pending"`:                                                        JobNone,
		`"Name": "Export logs", "TaskState": "Running"`:                                                                  JobNone,
	} {
		r, err := readResource([]byte("{" + task + "}"))
		must(t, err)
		if got := r.biosJobState(); got != want {
			t.Errorf("%s: got %q, want %q", task, got, want)
		}
	}
}

func TestBIOSJobBlocksAPowerOffOnlyWhileItRuns(t *testing.T) {
	t.Parallel()
	r := newRig(t, Redfish, "bios-job-hangs", func(c *bmcsim.Config) { c.Vendor = bmcsim.Dell })
	ctx := t.Context()
	d := r.open(t)
	editor := d.(BIOSEditor)
	stage := func(tag string) error {
		b, err := editor.BIOS(ctx)
		must(t, err)
		return editor.StageBIOS(ctx, b, map[string]any{"AssetTag": tag})
	}
	must(t, r.PowerOn(false))
	must(t, stage("a"))
	must(t, stage("a")) // the iDRAC answers that it is already committed
	if e := expectError(t, stage("b"), KindRefused, "already exists"); e.BIOSJob {
		t.Errorf("a scheduled job counts as running: %+v", e)
	}
	must(t, d.Check(ctx, Off))
	must(t, d.Power(ctx, Off))
	must(t, d.Power(ctx, On))

	for _, action := range []Action{SoftOff, Off} {
		if e := expectError(t, d.Check(ctx, action), KindBusy, "BIOS job"); MayPass(e) || !e.Advisory || !e.BIOSJob {
			t.Errorf("got %+v, want a BIOS job that is not retried, and that --hard overrides", e)
		}
	}
	must(t, r.SetFaults("bios-job-hangs", "firmware-job"))
	if e := expectError(t, d.Check(ctx, Off), KindBusy, "firmware job"); e.Advisory {
		t.Errorf("the BIOS job hides a firmware update: %+v", e)
	}
	must(t, r.SetFaults("no-tasks"))
	if got := editor.BIOSJob(ctx); got != JobUnknown {
		t.Errorf("without a task service: got %q, want an unknown state", got)
	}
}
