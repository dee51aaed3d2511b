package raid

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Reviewer plans changes for the API. It only reads BMCs.
type Reviewer struct {
	View func(func(*fleet.State))
	// Connect calls use in a session with the machine's BMC.
	Connect func(ctx context.Context, m *fleet.Machine, use func(bmc.Driver, fleet.PowerReading) error) error
}

// Check refuses a request that is wrong for any machine.
func (Reviewer) Check(spec types.RAIDSpec) error {
	switch {
	case spec.Action == hwraid.Create && spec.Volume == "":
		return CheckRequest(spec.Level, spec.Drives)
	case spec.Action == hwraid.Delete && spec.Volume != "" && spec.Level == "":
		return nil
	}
	return errors.New("to create a volume, specify a level and drives; to delete one, specify the volume")
}

// Plan returns a plan without drives if a volume already satisfies the request.
func (r Reviewer) Plan(ctx context.Context, m *fleet.Machine, spec types.RAIDSpec) (plan fleet.RAIDPlan, review types.RAIDReview, err error) {
	err = r.Connect(ctx, m, func(driver bmc.Driver, reading fleet.PowerReading) error {
		editor, canEdit := driver.(bmc.VolumeEditor)
		if !canEdit {
			return fmt.Errorf("RAID changes require Redfish, but the machine is controlled through %s; "+
				"use the controller's setup on the console", bmc.NameOf(reading.Protocol))
		}
		storage, err := editor.Storage(ctx)
		if err != nil {
			return err
		}
		change, existing, err := planChange(storage, spec)
		switch {
		case err != nil && reading.State == fleet.PowerOff:
			return fmt.Errorf("%w (the machine is off, so its BMC may not list everything; try lpmos machine boot %s agent)", err, m.Name)
		case err != nil:
			return err
		case existing != nil:
			review = types.RAIDReview{Unchanged: true, Text: "unchanged: volume " + existing.ID + " is already a healthy RAID " + existing.Level + " of such drives"}
			return nil
		}
		r.View(func(st *fleet.State) { m = cmp.Or(st.Machine(m.ID), m) })
		plan.MachineID, plan.Change = m.ID, change
		plan.Drives, plan.Replaced = describeMembers(m, storage, change)
		plan.Candidates = candidatesOf(m, storage, change)
		review = types.RAIDReview{Text: describe(storage, change), Change: &change}
		return checkController(ctx, editor, change)
	})
	if e, isBMC := errors.AsType[*bmc.Error](err); isBMC && e.Hint != "" {
		err = fmt.Errorf("%w. %s", err, e.Hint)
	}
	return plan, review, err
}

func planChange(s hwraid.Storage, spec types.RAIDSpec) (hwraid.Change, *hwraid.Volume, error) {
	if spec.Action == hwraid.Create {
		return PlanCreate(s, spec.Level, spec.Drives)
	}
	change, err := PlanDelete(s, spec.Volume)
	if err == nil && spec.Drives != "" {
		err = CheckMembers(change, strings.Split(spec.Drives, ","))
	}
	return change, nil, err
}

// checkController lets a controller pass that is only starting, because the job waits for it.
func checkController(ctx context.Context, editor bmc.VolumeEditor, change hwraid.Change) error {
	if _, err := editor.PrepareVolumeChange(ctx, change); err == nil || !bmc.MayPass(err) {
		return err
	}
	other, err := editor.VolumeJob(ctx, change.Controller, "")
	if err == nil && (other.State == bmc.JobScheduled || other.State == bmc.JobRunning) {
		return errors.New("the BMC has another job for this controller; wait for it, or delete it in the BMC's job queue")
	}
	return err
}

func describe(s hwraid.Storage, change hwraid.Change) string {
	controller := cmp.Or(s.ControllerByID(change.Controller).Model, change.Controller)
	if change.Action == hwraid.Delete {
		return "delete volume " + change.Volume + " on " + controller
	}
	return "create RAID " + change.Level + " on " + controller
}
