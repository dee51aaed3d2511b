package bios

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

const (
	// StagingTime is how long the request that made a job may still be sending its values.
	StagingTime = 2 * time.Minute
	// ignoredGrace allows for firmware that takes the pending values as its POST begins, and reports the current
	// ones at the end. Many BMCs do not report a POST.
	ignoredGrace = 10 * time.Minute
)

// Reading is what a BMC says about a job's settings.
type Reading struct {
	types.BIOS
	IsOff bool
	// LacksJob says that a boot would leave the values pending, because the BMC has no job for them.
	LacksJob bool
}

// ReadJob reads the BMC's job before the values, which are final if it has ended.
func ReadJob(ctx context.Context, editor bmc.BIOSEditor, m *fleet.Machine, power fleet.PowerReading) (Reading, error) {
	job := readJob(ctx, editor, power)
	b, err := editor.BIOS(ctx)
	if err != nil {
		return Reading{}, err
	}
	f := firmware{BIOS: b, machine: m, job: job}
	return Reading{BIOS: f.view(), IsOff: power.State == fleet.PowerOff, LacksJob: b.IsIDRAC && job == bmc.JobNone}, nil
}

// IsStaging reports whether the request that made the job has yet to confirm its values.
func IsStaging(job *fleet.BMCJob) bool {
	return slices.ContainsFunc(job.BIOS.Items, func(item fleet.BIOSItem) bool { return item.State == types.BIOSPlanned })
}

// Follower decides the steps of one job. A new leader starts with the zero value, and only waits longer.
type Follower struct {
	ignoredSince time.Time
	// IsIdle says that nothing will change before the machine's next boot.
	IsIdle bool
}

// Next returns the job's stage and states after a reading. It never sends values.
func (f *Follower) Next(job *fleet.BMCJob, r Reading, now time.Time) fleet.NoteBMCJob {
	note := fleet.NoteBMCJob{To: job.Stage}
	found := types.BIOSResult{Changes: view.BIOSChanges(job.BIOS), Job: r.Job, InPOST: r.InPOST}
	isStaging := IsStaging(job)
	for i, c := range found.Changes {
		c.OneTime = c.OneTime && !isStaging // an action that was never pending was never sent
		found.Changes[i].State = r.StateOf(c)
		note.States = append(note.States, found.Changes[i].State)
	}
	pending := strings.Join(found.Names(types.BIOSPending), ", ")
	ignored := strings.Join(found.Names(types.BIOSIgnored), ", ")
	isRunning := r.Job == types.BIOSJobRunning
	isBusy := r.InPOST || isRunning
	if isBusy || pending != "" || ignored == "" {
		f.ignoredSince = time.Time{}
	} else if f.ignoredSince.IsZero() {
		f.ignoredSince = now
	}
	f.IsIdle = job.Stage == fleet.JobStaged && job.Power == nil && pending != "" && !isBusy

	fail := func(problem string) fleet.NoteBMCJob {
		note.To, note.Problem = fleet.JobFailed, problem
		return note
	}
	isLate := job.IsLate(now)
	isIgnoredForGood := !f.ignoredSince.IsZero() && (isLate || now.Sub(f.ignoredSince) >= ignoredGrace)
	for i, state := range note.States {
		if state == types.BIOSIgnored && !isIgnoredForGood && !isStaging { // a POST may still apply it
			note.States[i] = types.BIOSPending
		}
	}
	switch {
	case isStaging && ((ignored != "" && !isBusy) || (pending != "" && r.LacksJob)):
		return fail("the request was interrupted before the BMC had all of it, so the machine was not rebooted; repeat the command")
	case isStaging && ignored != "":
		return fleet.NoteBMCJob{To: job.Stage}
	case job.Power != nil && (pending != "" || changesValues(found)):
		note.To, note.PowerAction = fleet.JobBooting, allowedAction(job.Power.Change, r)
	case isLate && isRunning:
		return fail("timed out while the BMC's BIOS job was running; if it hangs, power cycle the machine with --hard")
	case isIgnoredForGood:
		return fail(ignoredText(found))
	case isLate && pending+ignored != "":
		return fail("timed out while " + strings.Trim(pending+", "+ignored, ", ") + " was still pending; check the console and the BMC's job queue")
	case pending == "" && ignored == "" && !isRunning:
		note.To = fleet.JobDone
	}
	return note
}

// allowedAction is "" if the BMC is already applying the values, or the machine was to be powered on and is running.
func allowedAction(allowed fleet.PowerChange, r Reading) string {
	switch {
	case r.IsOff:
		return fleet.PowerOn
	case r.Job == types.BIOSJobRunning || allowed != fleet.ChangeRestart:
		return ""
	}
	return fleet.PowerCycle
}

// powerAction returns what makes the reviewed changes take effect, or "" if nothing is needed.
func powerAction(r types.BIOSResult) string {
	isPlanned := len(r.Names(types.BIOSPlanned)) > 0
	switch {
	case !isPlanned && len(r.Names(types.BIOSPending)) == 0:
		return ""
	case r.Power == fleet.PowerOff:
		return fleet.PowerOn
	case !isPlanned && (r.InPOST || r.Job == types.BIOSJobRunning): // it has been rebooted already
		return ""
	case r.Job == "" && !changesValues(r): // without a task list, only this shows that a job may be running
		return ""
	}
	return fleet.PowerCycle
}

// changesValues is false if every new value is also the current one.
func changesValues(r types.BIOSResult) bool {
	return slices.ContainsFunc(r.Changes, func(c types.BIOSChange) bool { return c.Old != c.New })
}

func ignoredText(r types.BIOSResult) string {
	return "the BMC accepted " + strings.Join(r.Names(types.BIOSIgnored), ", ") + ", but reports the new value as neither " +
		"current nor pending; check the BMC log, and whether the setting depends on another"
}
