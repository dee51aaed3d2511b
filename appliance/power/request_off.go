package power

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// powerOff asks the system to shut down, and cuts the power if it does not. The agent has nothing to save.
func (j *job) powerOff(ctx context.Context, r fleet.PowerRequest) error {
	if !j.isOn() {
		return nil
	}
	if err := j.checkInTime(r); err != nil {
		return err
	}
	if err := j.checkNotShared(); err != nil {
		return err
	}
	if j.hasBootedAnOS() {
		return errBootedAnOS()
	}
	inAgent := j.m.RunsAgent() && j.heardFromAgent() && j.reading.Verified // else it may be another machine
	limit := j.policy().SoftOff
	if limit == 0 && !r.StuckSince.IsZero() { // an OS with a static address would have gone unnoticed
		limit = j.waits.change
	}
	if r.Hard || inAgent || limit == 0 || r.Step > fleet.PowerShutDown {
		return j.cut(ctx, fleet.CutReason{})
	}

	err := j.keepTrying(ctx, j.waits.persist, func() error { return j.check(ctx, bmc.SoftOff) })
	if bmc.KindOf(err) == bmc.KindNoShutdown {
		return j.cut(ctx, fleet.CutReason{Text: err.Error(), NoShutdown: true})
	}
	if err != nil {
		return err
	}
	return j.shutDown(ctx, limit)
}

// shutDown cuts the power before the limit has passed only if the BMC says that it has no shutdown.
func (j *job) shutDown(ctx context.Context, limit time.Duration) error {
	err := j.keepTrying(ctx, limit, func() error {
		if !j.isOn() {
			return nil
		}
		if err := j.step(ctx, fleet.PowerShutDown); err != nil {
			return err
		}
		return j.change(ctx, bmc.SoftOff, limit)
	})
	e, ok := errors.AsType[*bmc.Error](err)
	switch {
	case !ok:
		return err
	case e.Kind == bmc.KindNoShutdown:
		return j.cut(ctx, fleet.CutReason{Text: e.Text, NoShutdown: true})
	case e.Kind == fleet.ProblemTimeout:
		return j.cut(ctx, fleet.CutReason{Text: e.Text})
	case bmc.MayPass(e) && j.isOn():
		return j.cut(ctx, fleet.CutReason{Text: fmt.Sprintf("shutdown requests kept failing for %.0f s: %s", limit.Seconds(), e.Text)})
	case e.Kind == bmc.KindRefused:
		return &bmc.Error{Kind: e.Kind, Text: e.Text, Hint: e.Hint + " To force the machine off without a graceful shutdown, use --hard."}
	}
	return err
}

func (j *job) cut(ctx context.Context, why fleet.CutReason) error {
	return j.keepTrying(ctx, j.waits.persist, func() error {
		if !j.isOn() {
			return nil
		}
		if err := j.check(ctx, bmc.Off); err != nil {
			return err
		}
		if j.hasBootedAnOS() {
			return errBootedAnOS()
		}
		if j.hasStirred() {
			return errOvertaken // the node that watches it calls the restart off
		}
		if err := j.noteStep(ctx, fleet.NotePower{Step: fleet.PowerCut, Cut: why}); err != nil {
			return err
		}
		return j.change(ctx, bmc.Off, j.waits.change)
	})
}

// hasStirred reports whether a machine that is restarted for its silence has used the network since that was found.
func (j *job) hasStirred() bool {
	f := j.m.FastBoot()
	if f == nil || !j.m.Power.Request.AfterFastBoot {
		return false
	}
	return slices.ContainsFunc(j.m.IDs.MACs, func(mac string) bool {
		firmware, system := j.Asked(mac, f.RestartedAt)
		return firmware || system
	})
}

// check queries the BMC for reasons not to perform an action. Only an explicit --hard from a user overrides an advisory
// reason.
func (j *job) check(ctx context.Context, action bmc.Action) error {
	err := j.driver.Check(ctx, action)
	e, ok := errors.AsType[*bmc.Error](err)
	r := j.m.Power.Request
	if ok && e.Advisory && r.Hard && !r.AfterFastBoot {
		return nil
	}
	return err
}

// checkInTime refuses to stop a system that may have come up since the request was allowed.
func (j *job) checkInTime(r fleet.PowerRequest) error {
	switch {
	// If a restart was allowed, it has been used to reach the agent.
	case r.AgentLeft && !j.heardFromAgent():
		return &bmc.Error{Kind: fleet.ProblemTimeout, Text: "the agent disconnected some time ago, and the installed OS may now be running",
			Hint: "To reboot the machine anyway: lpmos machine power " + j.m.Name + " restart --netboot"}
	case r.Step > fleet.PowerCheck && j.since(j.m.Power.CheckedAt) > j.policy().SoftOff+j.waits.change:
		return &bmc.Error{Kind: fleet.ProblemTimeout, Text: "the shutdown was interrupted, and someone may have powered the machine on since then",
			Hint: "If still needed, power off or power cycle the machine."}
	}
	return nil
}

// awaitShutdown lets a system that is on its way down get there, so that it can be started. It cuts no power.
func (j *job) awaitShutdown(ctx context.Context) error {
	calledOff := j.m.Power.Shutdown == fleet.ShutdownSent
	settled := func() bool { return !j.isOn() || (!calledOff && !j.status.Stopping) }
	if settled() {
		return nil
	}
	limit := max(j.policy().SoftOff, j.waits.change)
	inTime, err := j.awaitReading(ctx, limit, settled)
	switch {
	case err != nil || inTime:
		return err
	case calledOff:
		return &bmc.Error{Kind: fleet.ProblemTimeout, Text: "the reboot was canceled after the shutdown request was sent, and the machine is still on",
			Hint: "Check that the OS is running, then clear this warning: lpmos machine power " + j.m.Name + " on"}
	}
	return &bmc.Error{Kind: fleet.ProblemTimeout, Text: fmt.Sprintf("the BMC still reports the machine as powering off after %.0f s", limit.Seconds()),
		Hint: "Check the console, or force a reboot: lpmos machine power " + j.m.Name + " restart --hard"}
}
