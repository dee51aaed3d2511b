package bios

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

const (
	readBackAttempts = 4
	defaultTimeout   = 30 * time.Minute
)

// Change reviews a request and, unless it is a dry run, stores its job, sends the values and reads them back.
func (s *Service) Change(ctx context.Context, m *fleet.Machine, r types.BIOSRequest) (result types.BIOSResult, err error) {
	err = s.Connect(ctx, m, func(editor bmc.BIOSEditor, reading fleet.PowerReading) error {
		job := readJob(ctx, editor, reading)
		b, err := editor.BIOS(ctx)
		if err != nil {
			return err
		}
		f := firmware{BIOS: b, job: job, registry: editor.BIOSRegistry(ctx, b)}
		f.machine = s.current(m) // the wait for the BMC may have been long enough for an encrypted install to finish
		p, err := f.plan(r)
		if err != nil {
			return err
		}
		p.Power = reading.State
		if !p.isNoOp() && !p.joinsOpenJob(f.machine, r) {
			err = s.carryOut(ctx, editor, f, p, r, reading)
		}
		result = p.BIOSResult
		after := s.current(m)
		if j := after.BMCJob; j != nil && j.BIOS != nil && (j.IsOpen() || j.ID == p.jobID) {
			result.BMCJob = view.BMCJob(after)
		}
		return err
	})
	return result, asProblem(m, err)
}

func (s *Service) current(m *fleet.Machine) (now *fleet.Machine) {
	s.Cluster.View(func(st *fleet.State) { now = cmp.Or(st.Machine(m.ID), m) })
	return now
}

// joinsOpenJob reports whether the request repeats one that the node is still carrying out.
func (p *plan) joinsOpenJob(m *fleet.Machine, r types.BIOSRequest) bool {
	job := m.BMCJob
	if len(p.values) > 0 || !job.IsOpen() || job.BIOS == nil {
		return false
	}
	return !r.Restart || job.Power != nil || job.Stage == fleet.JobBooting
}

func (s *Service) carryOut(ctx context.Context, editor bmc.BIOSEditor, f firmware, p *plan, r types.BIOSRequest, reading fleet.PowerReading) error {
	m := f.machine
	if r.Restart {
		p.PowerAction = powerAction(p.BIOSResult)
	}
	note := f.noteOf(p, r)
	if err := s.checkMachine(m, note.Job, reading); err != nil {
		return err
	}
	switch {
	case r.DryRun || (len(p.values) == 0 && !r.Restart):
		return nil
	case note.Power != "" && r.Power != note.Power && r.Power != fleet.ChangeRestart:
		return refuse(m, http.StatusPreconditionFailed, "the power state has changed since the review; nothing was sent, so review it again")
	}
	p.jobID = s.NewID()
	note.JobID = p.jobID
	if _, err := s.Cluster.Propose(ctx, note); err != nil || len(p.values) == 0 {
		return err
	}
	err := editor.StageBIOS(ctx, f.BIOS, p.values)
	isRefused := err != nil && !bmc.MayPass(err)
	if err == nil {
		err = s.readBack(ctx, editor, f, p)
	}
	if len(p.Names(types.BIOSPending)) == 0 && !changesValues(p.BIOSResult) { // a pending value was only taken back
		p.PowerAction = ""
	}
	if ctx.Err() == nil { // otherwise the leader finds out what the BMC has
		_, _ = s.Cluster.Propose(ctx, p.outcome(err, isRefused)) // likewise
	}
	return err
}

func (s *Service) checkMachine(m *fleet.Machine, job *fleet.BIOSJob, reading fleet.PowerReading) (err error) {
	if !reading.Verified {
		return refuse(m, http.StatusConflict, "the BMC is not verified, so it may control another server; check it with lpmos machine bmc %s", m.Name)
	}
	now := s.Cluster.Now()
	s.Cluster.View(func(st *fleet.State) {
		err = st.CheckBIOSChange(m.ID, now)
		current := cmp.Or(st.Machine(m.ID), m)
		isSwitching := current.Power.Request.Switches() && !current.Power.AwaitsNetboot()
		if err != nil && isSwitching && st.OpenTask(current) == nil { // waiting will help
			busy := types.NewProblem(http.StatusConflict, err.Error())
			busy.Kind = types.ErrorPowerInProgress
			err = busy
		}
		err = cmp.Or(err, st.CheckNextJob(current, &fleet.BMCJob{BIOS: job}, now))
	})
	return err
}

// noteOf returns the command that precedes the values.
func (f firmware) noteOf(p *plan, r types.BIOSRequest) fleet.NoteBIOSChange {
	job := &fleet.BIOSJob{Timeout: cmp.Or(time.Duration(r.TimeoutSeconds)*time.Second, defaultTimeout)}
	note := fleet.NoteBIOSChange{MachineID: p.MachineID, Job: job}
	switch p.PowerAction {
	case fleet.PowerOn:
		note.Power = fleet.ChangePowerOn
	case fleet.PowerCycle:
		note.Power = fleet.ChangeRestart
	default:
		note.Booting = r.Restart && len(p.values) == 0
	}
	for _, c := range p.Changes {
		if c.State != types.BIOSUnchanged {
			job.Items = append(job.Items, fleet.BIOSItem{Name: c.Name, Old: c.Old, New: c.New, State: c.State, OneTime: c.OneTime})
		}
		if c.State != types.BIOSPlanned {
			continue
		}
		if f.replacesPending(c) {
			c.Old = f.masked(c.Name, f.Pending[c.Name]) + " (pending)"
		}
		note.Changes = append(note.Changes, fleet.BIOSChange{Name: c.Name, Old: c.Old, New: c.New})
	}
	return note
}

func (s *Service) readBack(ctx context.Context, editor bmc.BIOSEditor, f firmware, p *plan) error {
	for attempt := 1; ; attempt++ {
		b, err := editor.BIOS(ctx)
		if err != nil {
			return fmt.Errorf("the settings were sent and may be pending, but could not be read back: %w", err)
		}
		f.BIOS = b
		found := f.view()
		for i, c := range p.Changes {
			c.OneTime = false // until a POST, an action has to be pending like any other change
			if c.State != types.BIOSUnchanged {
				p.Changes[i].State = found.StateOf(c)
			}
		}
		if len(p.Names(types.BIOSIgnored)) == 0 || attempt == readBackAttempts {
			return nil
		}
		if err := plain.Sleep(ctx, s.Pause); err != nil {
			return err
		}
	}
}

// outcome tells the job what has become of its values. A refusal needs no attention, because the caller gets it.
func (p *plan) outcome(err error, isRefused bool) fleet.NoteBMCJob {
	note := fleet.NoteBMCJob{MachineID: p.MachineID, JobID: p.jobID, From: fleet.JobStaged, To: fleet.JobStaged}
	if err != nil {
		note.Problem = err.Error()
		if isRefused {
			note.To = fleet.JobCancelled
		}
		return note
	}
	for _, c := range p.Changes {
		if c.State != types.BIOSUnchanged {
			note.States = append(note.States, c.State)
		}
	}
	if len(p.Names(types.BIOSIgnored)) > 0 {
		note.To, note.Problem = fleet.JobFailed, ignoredText(p.BIOSResult)
	}
	return note
}
