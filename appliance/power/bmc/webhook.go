package bmc

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// The protocols and the driver that ask a program of the user's, the receiver, to switch a machine.
// docs/api.md#power-webhook-protocol is the contract.
const (
	WebhookHTTPS = "webhook+https"
	WebhookHTTP  = "webhook+http"
	Webhook      = "webhook"
)

// The actions of a request. Like the fields below, they are permanent.
const (
	hookStatus   = "status"
	hookOn       = "on"
	hookShutdown = "shutdown"
	hookOff      = "off"
	hookNetboot  = "netboot"
	hookLightOn  = "light_on"
	hookLightOff = "light_off"
)

// The results of an answer.
const (
	hookDone        = "ok"
	hookUnsupported = "unsupported"
	hookBusy        = "busy"
	hookFailed      = "failed"
)

type hookRequest struct {
	Action string `json:"action"`
	// Path repeats that of the URL, which the signature does not cover.
	Path     string      `json:"path"`
	Machine  hookMachine `json:"machine"`
	Firmware string      `json:"firmware,omitempty"` // with netboot, if it is known
}

type hookMachine struct {
	ID     string   `json:"id"`
	Name   string   `json:"name"`
	MACs   []string `json:"macs"`
	UUID   string   `json:"uuid"`
	Serial string   `json:"serial"`
}

type hookAnswer struct {
	Result  string `json:"result"`
	Message string `json:"message"`

	// For status.
	Power       string   `json:"power"`
	Unsupported []string `json:"unsupported"`
	UUID        string   `json:"uuid"`
	Serial      string   `json:"serial"`
	MACs        []string `json:"macs"`
	Model       string   `json:"model"`
}

var hookPath = lazyregexp.New(`^([A-Za-z0-9_~-][A-Za-z0-9_.:~+=,-]*(/|$))*$`)

// readHookPath allows only paths that reach a receiver as they are written.
func readHookPath(a *Address, rest string) bool {
	a.Path = "/" + rest
	return hookPath.MatchString(rest)
}

type webhookDriver struct {
	mu sync.Mutex
	*hookClient
	last hookAnswer // to status
}

// openWebhook sends nothing: there is no session.
func openWebhook(_ context.Context, t Target, p patience) (*webhookDriver, error) {
	client, err := newHookClient(t, p)
	return &webhookDriver{hookClient: client}, err
}

// ask returns an answer whose result is ok or unsupported.
func (d *webhookDriver) ask(ctx context.Context, what string, request hookRequest) (hookAnswer, error) {
	t := d.target
	request.Path = d.url.Path
	request.Machine = hookMachine{ID: t.MachineID, Name: t.MachineName, MACs: append([]string{}, t.MACs...), UUID: t.UUID, Serial: t.Serial}
	answer, err := d.post(ctx, request)
	if err != nil {
		return answer, err
	}
	switch answer.Result {
	case hookDone, hookUnsupported:
		return answer, nil
	case hookBusy:
		return answer, &Error{Kind: KindBusy, Text: "the webhook receiver is too busy to " + what + d.quote(answer.Message), Hint: hintBusy}
	case hookFailed:
		return answer, &Error{Kind: KindRefused, Text: "the webhook receiver failed to " + what + d.quote(answer.Message), Hint: hintReceiver}
	}
	return answer, errOddAnswer(`result must be "ok", "unsupported", "busy" or "failed"`)
}

// do is ask for an action that nothing can stand in for.
func (d *webhookDriver) do(ctx context.Context, what, action string) (hookAnswer, error) {
	answer, err := d.ask(ctx, what, hookRequest{Action: action})
	if err == nil && answer.Result == hookUnsupported {
		err = &Error{Kind: KindRefused, Text: "the webhook receiver cannot " + what + d.quote(answer.Message), Hint: "Implement this action in the webhook receiver, if the machine supports it."}
	}
	return answer, err
}

func (d *webhookDriver) isOn(ctx context.Context) (bool, error) {
	answer, err := d.do(ctx, "report the power state", hookStatus)
	if err != nil {
		return false, err
	}
	if answer.Power != "on" && answer.Power != "off" {
		return false, errOddAnswer(`power must be "on" or "off"`)
	}
	d.last = answer
	return answer.Power == "on", nil
}

func (d *webhookDriver) Status(ctx context.Context) (Status, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	on, err := d.isOn(ctx)
	if err != nil {
		return Status{}, err
	}
	status := Status{On: on, Protocol: Webhook, Pin: d.pinned(), UUID: formatUUID(uuidBytes(strings.TrimSpace(d.last.UUID))), Model: oneLine(d.last.Model)}
	if serial := oneLine(d.last.Serial); serial != "" {
		status.Serials = []string{serial}
	}
	return status, nil
}

// MACs are those that came with the last status.
func (d *webhookDriver) MACs(context.Context) ([]string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.last.MACs), nil
}

// Check knows what the last status has listed as unsupported.
func (d *webhookDriver) Check(_ context.Context, action Action) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if action == SoftOff && slices.Contains(d.last.Unsupported, hookShutdown) {
		return errNoHookShutdown()
	}
	return nil
}

func errNoHookShutdown() error {
	return errNoShutdown("the webhook receiver supports only a hard power-off")
}

func (d *webhookDriver) Power(ctx context.Context, action Action) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	name, known := map[Action]string{On: hookOn, SoftOff: hookShutdown, Off: hookOff}[action]
	if !known {
		return &Error{Kind: KindRefused, Text: fmt.Sprintf("unknown power action %q", action)}
	}
	if on, err := d.isOn(ctx); err != nil || on == (action == On) {
		return err
	}
	answer, err := d.do(ctx, action.phrase(), name)
	if action == SoftOff && answer.Result == hookUnsupported {
		return errNoHookShutdown()
	}
	if answer.Result == hookFailed { // the machine may have got there by itself a moment earlier
		if on, again := d.isOn(ctx); again == nil && on == (action == On) {
			return nil
		}
	}
	return err
}

// NetbootOnce leaves it to the boot order if the receiver cannot choose.
func (d *webhookDriver) NetbootOnce(ctx context.Context, mode BootMode) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	firmware := map[BootMode]string{ModeUEFI: "uefi", ModeBIOS: "bios"}[mode]
	answer, err := d.ask(ctx, "set the network boot override", hookRequest{Action: hookNetboot, Firmware: firmware})
	if answer.Result == hookFailed {
		return &Error{Kind: KindOverride, Text: err.Error(), Hint: hintReceiver}
	}
	return err
}

func (d *webhookDriver) Identify(ctx context.Context, on bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	action := hookLightOff
	if on {
		action = hookLightOn
	}
	_, err := d.do(ctx, "set the identify LED", action)
	return err
}

func (*webhookDriver) Close() error { return nil }
