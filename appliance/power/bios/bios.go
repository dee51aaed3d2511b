// Package bios reads, compares and changes BIOS settings under the vendors' own names. The BMC holds all state,
// and the cluster stores only an audit record of each change.
package bios

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Cluster is what a Service needs of the consensus node.
type Cluster interface {
	Now() time.Time
	View(f func(*fleet.State))
	Propose(ctx context.Context, body fleet.Body) (any, error)
}

// Service implements the API's BIOS routes.
type Service struct {
	Cluster Cluster
	// Connect calls use in a session with the machine's BMC.
	Connect func(ctx context.Context, m *fleet.Machine, use func(bmc.BIOSEditor, fleet.PowerReading) error) error
	// Pause is the time between attempts to read a change back.
	Pause time.Duration
}

const readBackAttempts = 4

// Read returns a machine's settings, with secrets masked.
func (s *Service) Read(ctx context.Context, m *fleet.Machine, valuesOnly bool) (settings types.BIOS, err error) {
	err = s.Connect(ctx, m, func(editor bmc.BIOSEditor, reading fleet.PowerReading) error {
		job := bmc.JobUnknown
		if valuesOnly { // before the values, which are final if it has ended
			job = readJob(ctx, editor, reading)
		}
		b, err := editor.BIOS(ctx)
		if err != nil {
			return err
		}
		f := firmware{BIOS: b, machine: m, job: job}
		if !valuesOnly {
			f.registry = editor.BIOSRegistry(ctx, b)
		}
		settings = f.view()
		return nil
	})
	return settings, asProblem(m, err)
}

// Change reviews a request and, unless it is a dry run, audits it, sends it and reads it back.
func (s *Service) Change(ctx context.Context, m *fleet.Machine, r types.BIOSRequest) (result types.BIOSResult, err error) {
	err = s.Connect(ctx, m, func(editor bmc.BIOSEditor, reading fleet.PowerReading) error {
		job := readJob(ctx, editor, reading)
		b, err := editor.BIOS(ctx)
		if err != nil {
			return err
		}
		f := firmware{BIOS: b, machine: m, job: job, registry: editor.BIOSRegistry(ctx, b)}
		// The wait for the BMC may have been long enough for an encrypted install to finish.
		s.Cluster.View(func(st *fleet.State) { f.machine = cmp.Or(st.Machine(m.ID), m) })
		p, err := f.plan(r)
		if err != nil {
			return err
		}
		p.Power = reading.State
		if !p.isNoOp() {
			err = s.checkMachine(m, reading)
		}
		if err == nil && !r.DryRun && len(p.values) > 0 {
			err = s.write(ctx, editor, f, p)
		}
		result = p.BIOSResult
		return err
	})
	return result, asProblem(m, err)
}

func readJob(ctx context.Context, editor bmc.BIOSEditor, reading fleet.PowerReading) bmc.JobState {
	job := editor.BIOSJob(ctx)
	if job == bmc.JobRunning && reading.State == fleet.PowerOff { // it cannot continue before the next boot
		return bmc.JobScheduled
	}
	return job
}

func (s *Service) checkMachine(m *fleet.Machine, reading fleet.PowerReading) (err error) {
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
	})
	return err
}

func (s *Service) write(ctx context.Context, editor bmc.BIOSEditor, f firmware, p *plan) error {
	note := fleet.NoteBIOSChange{MachineID: p.MachineID}
	for _, c := range p.Changes {
		if c.State != types.BIOSPlanned {
			continue
		}
		if f.replacesPending(c) {
			c.Old = f.masked(c.Name, f.Pending[c.Name]) + " (pending)"
		}
		note.Changes = append(note.Changes, fleet.BIOSChange{Name: c.Name, Old: c.Old, New: c.New})
	}
	if _, err := s.Cluster.Propose(ctx, note); err != nil {
		return err
	}
	if err := editor.StageBIOS(ctx, f.BIOS, p.values); err != nil {
		return err
	}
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

// firmware is all that is known about one machine's settings.
type firmware struct {
	bmc.BIOS
	machine  *fleet.Machine
	job      bmc.JobState
	registry map[string]bmc.BIOSAttribute
}

func (f firmware) view() types.BIOS {
	v := types.BIOS{MachineID: f.machine.ID, Name: f.machine.Name, Model: f.Model, InPOST: f.InPOST, Job: string(f.job)}
	for _, name := range slices.Sorted(maps.Keys(f.Current)) {
		a := f.registry[name]
		setting := types.BIOSSetting{Name: name, Value: f.masked(name, f.Current[name]),
			Description: a.DisplayName, Allowed: a.Allowed, Range: rangeOf(a), ReadOnly: a.ReadOnly}
		if value, isPending := f.Pending[name]; isPending {
			setting.Pending = new(f.masked(name, value))
		}
		v.Settings = append(v.Settings, setting)
	}
	return v
}

func refuse(m *fleet.Machine, status int, format string, args ...any) error {
	return types.NewProblem(status, "machine "+m.Name+": "+fmt.Sprintf(format, args...))
}

// asProblem gives a BMC's error the status 502 if trying again may help.
func asProblem(m *fleet.Machine, err error) error {
	e, isBMC := errors.AsType[*bmc.Error](err)
	if !isBMC {
		return err
	}
	status := http.StatusConflict
	if bmc.MayPass(err) {
		status = http.StatusBadGateway
	}
	return refuse(m, status, "%v. %s", err, e.Hint)
}
