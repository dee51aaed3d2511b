package bmc

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// powerButton is the one reset type that must not be repeated: it switches on as well as off.
const powerButton = "PushPowerButton"

// sentReset is the last reset that the BMC has accepted.
type sentReset struct {
	action    Action
	resetType string
	task      string // the link to its task, while that runs
	undone    *Error // why that task has failed
}

// settleRetries is how often a transient power state is read again, with a pause of two seconds.
const settleRetries = 10

// settledSystem reads the system once it has a power state. HPE Gen11 briefly reports Unknown, Reset or null,
// which mean neither on nor off.
func (d *redfishDriver) settledSystem(ctx context.Context) (resource, error) {
	for retries := 0; ; retries++ {
		system, err := d.get(ctx, d.system)
		if err != nil || !slices.Contains([]string{"", "Unknown", "Reset"}, system.PowerState) {
			return system, err
		}
		if retries == settleRetries || plain.Sleep(ctx, d.patience.pause) != nil {
			return resource{}, &Error{Kind: KindBusy, Text: "the BMC reports an unknown power state", Hint: hintBusy}
		}
	}
}

func (d *redfishDriver) check(ctx context.Context, action Action) error {
	system, err := d.settledSystem(ctx)
	if err != nil || reached(system.PowerState, action) {
		return err
	}
	if err := d.checkNoJob(ctx); err != nil {
		return err
	}
	_, err = d.resetTypes(ctx, system.Actions.Reset, action)
	return err
}

func (d *redfishDriver) power(ctx context.Context, action Action) error {
	d.sent = sentReset{}
	system, err := d.settledSystem(ctx)
	if err != nil || reached(system.PowerState, action) {
		return err
	}
	reset := system.Actions.Reset
	types, err := d.resetTypes(ctx, reset, action)
	if err != nil {
		return err
	}
	var refusal error
	for _, resetType := range types {
		d.sent = sentReset{action: action, resetType: resetType}
		refusal = d.postReset(ctx, reset.Target)
		if !isUnsupportedReset(refusal) {
			break
		}
	}
	if refusal == nil {
		return nil
	}
	if !isUnanswered(refusal) { // the power may have changed since it was read
		system, err = d.getOnce(ctx, d.system)
		if err == nil && reached(system.PowerState, action) {
			return nil
		}
	}
	return d.explainReset(refusal)
}

// postReset sends no ETag, because iDRAC 10 refuses one.
func (d *redfishDriver) postReset(ctx context.Context, target string) error {
	answer, err := d.send(ctx, http.MethodPost, target, nil, map[string]string{"ResetType": d.sent.resetType})
	if err != nil {
		return err
	}
	d.sent.task, err = taskOf(answer)
	return err
}

// followReset looks at the task behind the last reset, and returns why that has failed, or nil.
func (d *redfishDriver) followReset(ctx context.Context) *Error {
	if d.sent.task == "" {
		return d.sent.undone
	}
	running, failure := d.readTask(ctx, d.sent.task)
	if !running {
		d.sent.task = ""
	}
	if failure != nil {
		d.sent.undone = d.explainReset(failure)
	}
	return d.sent.undone
}

func (d *redfishDriver) explainReset(refusal error) *Error {
	if d.sent.action == SoftOff && isUnsupportedReset(refusal) {
		return errNoShutdown(d.words(refusal))
	}
	e := *d.describe(d.sent.action.phrase(), refusal)
	mayHaveActed := e.Kind == KindUnreachable || e.Glitch
	e.Toggled = d.sent.resetType == powerButton && mayHaveActed
	return &e
}

var unsupportedReset = lazyregexp.New(`(?i)NotSupported|ValueNotInList|ActionParameterUnknown|ActionParameterValue(Format)?Error|not supported|unsupported`)

// isUnsupportedReset reports whether the BMC says that it has no such reset, as opposed to not now, or not for this account.
func isUnsupportedReset(err error) bool {
	status := httpStatus(err)
	switch {
	case err == nil || isUnanswered(err) || isServerError(err) || notNow(err) || status == http.StatusForbidden:
		return false
	case status == http.StatusNotImplemented:
		return true
	}
	return unsupportedReset.MatchString(err.Error())
}

// reached reports whether an action has nothing left to do.
func reached(state string, action Action) bool {
	if action == On {
		return state == "On" || state == "PoweringOn"
	}
	return state == "Off" || (action == SoftOff && state == "PoweringOff")
}

// resetTypes returns those of the BMC's reset types that carry out an action, the best first.
func (d *redfishDriver) resetTypes(ctx context.Context, reset resetAction, action Action) ([]string, error) {
	const hint = "Prefix the BMC address with ipmi://, or use the power button."
	if reset.Target == "" {
		return nil, &Error{Kind: KindRefused, Text: "the BMC does not provide power control for this system", Hint: "If the BMC address includes a path, check that it is correct. " + hint}
	}
	offered := reset.Types
	if len(offered) == 0 && reset.Info != "" {
		info, err := d.get(ctx, reset.Info)
		if isUnanswered(err) {
			return nil, err
		}
		for _, parameter := range info.Parameters {
			if parameter.Name == "ResetType" {
				offered = parameter.AllowableValues
			}
		}
	}
	suitable := map[Action][]string{
		On:      {"On", "ForceOn", powerButton},
		SoftOff: {"GracefulShutdown", powerButton},
		Off:     {"ForceOff"},
	}[action]
	if len(offered) == 0 && len(suitable) > 0 {
		return suitable[:1], nil
	}
	suitable = slices.DeleteFunc(suitable, func(name string) bool { return !slices.Contains(offered, name) })
	if len(suitable) > 0 {
		return suitable, nil
	}
	only := "the only available reset types are " + d.target.clean(strings.Join(offered, ", "))
	if action == SoftOff {
		return nil, errNoShutdown(only)
	}
	return nil, &Error{Kind: KindRefused, Text: fmt.Sprintf("the BMC cannot %s: %s", action.phrase(), only), Hint: hint}
}
