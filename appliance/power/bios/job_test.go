package bios

import (
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestPowerActionOfAReview(t *testing.T) {
	t.Parallel()
	const planned, pending = types.BIOSPlanned, types.BIOSPending
	for name, c := range map[string]struct {
		state, old, power, job string
		inPOST                 bool
		want                   string
	}{
		"unchanged":                       {state: types.BIOSUnchanged, old: "On", power: "off"},
		"off":                             {state: planned, old: "Off", power: "off", want: "on"},
		"on":                              {state: planned, old: "Off", power: "on", want: "cycle"},
		"planned during a POST":           {state: planned, old: "Off", power: "on", inPOST: true, want: "cycle"},
		"pending":                         {state: pending, old: "Off", power: "on", want: "cycle"},
		"pending during a POST":           {state: pending, old: "Off", power: "on", inPOST: true},
		"current too, and no task list":   {state: pending, old: "On", power: "on"},
		"running job":                     {state: pending, old: "Off", power: "on", job: types.BIOSJobRunning},
		"current too, with a running job": {state: pending, old: "On", power: "on", job: types.BIOSJobRunning},
		"scheduled job":                   {state: pending, old: "Off", power: "on", job: types.BIOSJobScheduled, want: "cycle"},
		"current too, and scheduled":      {state: pending, old: "On", power: "on", job: types.BIOSJobScheduled, want: "cycle"},
	} {
		r := types.BIOSResult{Power: c.power, Job: c.job, InPOST: c.inPOST, Changes: []types.BIOSChange{{Old: c.old, New: "On", State: c.state}}}
		if got := powerAction(r); got != c.want {
			t.Errorf("%s: got the power action %q, want %q", name, got, c.want)
		}
	}
}

// followStep is a reading of the setting Pxe, which the job changes from Off to On, and what must follow from it.
type followStep struct {
	after         time.Duration
	value         string
	isPending     bool
	reading       Reading
	stage         fleet.JobStage
	state, action string
}

func TestFollowerNext(t *testing.T) {
	t.Parallel()
	const (
		planned, pending, applied, ignored = types.BIOSPlanned, types.BIOSPending, types.BIOSApplied, types.BIOSIgnored
		staged, booting, done, failed      = fleet.JobStaged, fleet.JobBooting, fleet.JobDone, fleet.JobFailed
		restart, timeout                   = fleet.ChangeRestart, time.Hour
	)
	inPOST := Reading{BIOS: types.BIOS{InPOST: true}}
	running := Reading{BIOS: types.BIOS{Job: types.BIOSJobRunning}}
	for name, c := range map[string]struct {
		stage   fleet.JobStage
		state   string
		power   fleet.PowerChange
		oneTime bool
		steps   []followStep
	}{
		"a value is ignored only a while after the POST": {stage: booting, state: pending, steps: []followStep{
			{value: "Off", reading: inPOST, stage: booting, state: pending},
			{after: ignoredGrace, value: "Off", reading: inPOST, stage: booting, state: pending},
			{after: 2 * ignoredGrace, value: "Off", stage: booting, state: pending},
			{after: 3 * ignoredGrace, value: "Off", stage: failed, state: ignored}}},
		"a slow POST that the BMC does not report": {stage: booting, state: pending, steps: []followStep{
			{value: "Off", stage: booting, state: pending},
			{after: 7 * time.Minute, value: "Off", stage: booting, state: pending},
			{after: 14 * time.Minute, value: "On", stage: done, state: applied}}},
		"a timeout during a POST does not call the value ignored": {stage: booting, state: pending, steps: []followStep{
			{after: timeout, value: "Off", reading: inPOST, stage: failed, state: pending}}},
		"a job that hangs": {stage: booting, state: pending, steps: []followStep{
			{value: "On", reading: running, stage: booting, state: applied},
			{after: timeout, value: "On", reading: running, stage: failed, state: applied}}},
		"no reboot without permission": {stage: staged, state: pending, steps: []followStep{
			{after: 2 * timeout, value: "Off", isPending: true, stage: staged, state: pending}}},
		"a reboot": {stage: staged, state: pending, power: restart, steps: []followStep{
			{value: "Off", isPending: true, stage: booting, state: pending, action: "cycle"}}},
		"a running job is not rebooted": {stage: staged, state: pending, power: restart, steps: []followStep{
			{value: "Off", isPending: true, reading: running, stage: booting, state: pending}}},
		"a power-on does not become a reboot": {stage: staged, state: pending, power: fleet.ChangePowerOn, steps: []followStep{
			{value: "Off", isPending: true, stage: booting, state: pending}}},
		"interrupted before the BMC had the value": {stage: staged, state: planned, power: restart, steps: []followStep{
			{value: "Off", reading: inPOST, stage: staged},
			{value: "Off", stage: failed, state: ignored}}},
		"interrupted before the BMC had an action": {stage: staged, state: planned, power: restart, oneTime: true, steps: []followStep{
			{value: "Off", stage: failed, state: ignored}}},
		"interrupted before the BMC had its job": {stage: staged, state: planned, power: restart, steps: []followStep{
			{value: "Off", isPending: true, reading: Reading{LacksJob: true}, stage: failed, state: pending}}},
		"interrupted after the BMC had everything": {stage: staged, state: planned, power: restart, steps: []followStep{
			{value: "Off", isPending: true, reading: Reading{IsOff: true}, stage: booting, state: pending, action: "on"}}},
	} {
		t.Run(name, func(t *testing.T) {
			start := time.Now()
			item := fleet.BIOSItem{Name: "Pxe", Old: "Off", New: "On", State: c.state, OneTime: c.oneTime}
			job := &fleet.BMCJob{Stage: c.stage, BIOS: &fleet.BIOSJob{Items: []fleet.BIOSItem{item}}}
			if c.stage == booting {
				job.Deadline = start.Add(timeout)
			}
			if c.power != "" {
				job.Power = &fleet.PowerConsent{Change: c.power}
			}
			var f Follower
			for i, step := range c.steps {
				setting := types.BIOSSetting{Name: "Pxe", Value: step.value}
				if step.isPending {
					setting.Pending = new("On")
				}
				step.reading.Settings = []types.BIOSSetting{setting}
				var states []string
				if step.state != "" {
					states = []string{step.state}
				}
				got := f.Next(job, step.reading, start.Add(step.after))
				if got.To != step.stage || got.PowerAction != step.action || !slices.Equal(got.States, states) {
					t.Fatalf("reading %d: got %+v, want stage %s, states %q and power action %q", i, got, step.stage, states, step.action)
				}
			}
		})
	}
}
