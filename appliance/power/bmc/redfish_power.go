package bmc

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const (
	// maxTasks is how many of a BMC's newest tasks are searched for a firmware update.
	maxTasks = 32
	// powerTries, with pauses that grow, covers the minute after a power-off in which iDRAC 10 refuses a power-on.
	powerTries = 9
)

func (d *redfishDriver) power(ctx context.Context, action Action) error {
	system, err := d.get(ctx, d.system)
	if err != nil || reached(system.PowerState, action) {
		return err
	}
	reset := system.Actions.Reset
	resetType, err := d.resetType(ctx, reset, action)
	if err != nil {
		return err
	}

	pause := d.patience.pause
	for try := 1; ; try++ {
		if action != On {
			if err := d.checkNoFirmwareJob(ctx); err != nil {
				return err
			}
		}
		refusal := d.post(ctx, reset.Target, map[string]string{"ResetType": resetType})
		if httpStatus(refusal) == 0 {
			return refusal // accepted, or unanswered and so not safe to repeat
		}
		if err := sleep(ctx, pause); err != nil {
			return err
		}
		if system, err = d.get(ctx, d.system); err != nil || reached(system.PowerState, action) {
			return err
		}
		if !notNow(refusal) || try == powerTries {
			return refusal
		}
		pause += d.patience.pause
	}
}

// reached reports whether an action has nothing left to do.
func reached(state string, action Action) bool {
	if action == On {
		return state == "On" || state == "PoweringOn"
	}
	return state == "Off" || action == SoftOff && state == "PoweringOff"
}

// resetType picks the best of the reset types that the BMC lists.
func (d *redfishDriver) resetType(ctx context.Context, reset resetAction, action Action) (string, error) {
	offered := reset.Types
	if len(offered) == 0 && reset.Info != "" {
		info, err := d.get(ctx, reset.Info)
		if err != nil && httpStatus(err) == 0 {
			return "", err
		}
		for _, parameter := range info.Parameters {
			if parameter.Name == "ResetType" {
				offered = parameter.AllowableValues
			}
		}
	}
	suitable := map[Action][]string{
		On:      {"On", "ForceOn", "PushPowerButton"},
		SoftOff: {"GracefulShutdown", "PushPowerButton"},
		Off:     {"ForceOff"},
	}
	for _, name := range suitable[action] {
		if len(offered) == 0 || slices.Contains(offered, name) {
			return name, nil
		}
	}
	return "", &Error{
		Kind: KindRefused,
		Text: fmt.Sprintf("the BMC cannot %s: it offers only %s", action.phrase(), d.target.clean(strings.Join(offered, ", "))),
		Hint: "Begin the BMC's address with ipmi://, or use the power button.",
	}
}

var firmwareJob = regexp.MustCompile(`(?i)firmware|update|upgrade|flash`)

// checkNoFirmwareJob fails while an update runs, and while one waits, because the next start would begin it.
// A BMC that refuses to show its tasks passes.
func (d *redfishDriver) checkNoFirmwareJob(ctx context.Context) error {
	tasks, err := d.get(ctx, "/redfish/v1/TaskService/Tasks")
	if err != nil && httpStatus(err) == 0 {
		return err
	}
	for _, member := range tasks.Members[max(0, len(tasks.Members)-maxTasks):] {
		task, err := d.get(ctx, member.Path)
		if err != nil && httpStatus(err) == 0 {
			return err
		}
		unfinished := slices.Contains([]string{"New", "Pending", "Starting", "Running", "Stopping", "Cancelling"}, task.TaskState)
		if unfinished && firmwareJob.MatchString(task.Name+" "+task.Payload.TargetURI) {
			return &Error{
				Kind: KindBusy,
				Text: fmt.Sprintf(`the machine was left on, because its BMC has an unfinished firmware job: "%s" (%s)`, d.target.clean(task.Name), task.TaskState),
				Hint: "Let the job finish or cancel it on the BMC, then try again.",
			}
		}
	}
	return nil
}
