// Package bios reads, compares and changes BIOS settings under the vendors' own names. A request sends the values,
// and the leader then follows them as a fleet.BMCJob.
package bios

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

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
	NewID func() string
}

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

func readJob(ctx context.Context, editor bmc.BIOSEditor, reading fleet.PowerReading) bmc.JobState {
	job := editor.BIOSJob(ctx)
	if job == bmc.JobRunning && reading.State == fleet.PowerOff { // it cannot continue before the next boot
		return bmc.JobScheduled
	}
	return job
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
		setting.Secret = f.setsSecret(name, "")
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
