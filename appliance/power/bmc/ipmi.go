package bmc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/bougou/go-ipmi/pkg/client"
	"github.com/bougou/go-ipmi/pkg/command/chassis"
	"github.com/bougou/go-ipmi/pkg/types"
)

// maxIdle is how long an unused session is relied on. BMCs drop it without a word after 60 s.
const maxIdle = 45 * time.Second

type ipmiDriver struct {
	target   Target
	patience patience

	mu       sync.Mutex
	session  *ipmiSession
	role     types.PrivilegeLevel
	raised   bool // the administrator's role has been asked for
	lastUsed time.Time
	slow     bool  // an answer has taken longer than patience.contact
	rejected error // once the password was refused or another BMC has answered, there is no further login
	identity ipmiIdentity
}

func (t Target) fitsIPMI() bool { return len(t.User) <= 16 && len(t.Password) <= 20 }

func openIPMI(ctx context.Context, t Target, p patience) (*ipmiDriver, error) {
	if !t.fitsIPMI() { // go-ipmi would silently cut the password
		return nil, &Error{
			Kind: KindPassword,
			Text: "the credentials exceed the IPMI limits of 16 bytes for the username and 20 for the password",
			Hint: "Set a shorter username or password on the BMC and in LPMOS.",
		}
	}
	d := &ipmiDriver{target: t, patience: p, role: types.PrivilegeLevelOperator}
	if err := d.login(ctx); err != nil {
		return nil, err
	}
	return d, nil
}

// login replaces the session. Each one asks who answers: BMCs that share a password may swap addresses at any time.
func (d *ipmiDriver) login(ctx context.Context) (err error) {
	if d.rejected != nil {
		d.logout()
		return d.rejected
	}
	var identity ipmiIdentity
	for _, wait := range []time.Duration{d.patience.contact, d.patience.answer} { // as in exchange
		d.logout()
		d.session, err = login(ctx, d.target, d.patience, d.role)
		if KindOf(err) == KindPassword && d.role == types.PrivilegeLevelOperator {
			d.rejected = err
		}
		if err != nil {
			return err
		}
		identity, err = d.readIdentity(ctx, wait)
		if KindOf(err) != KindUnreachable {
			break
		}
	}
	if err == nil && identity.contradicts(d.identity) {
		d.rejected = &Error{Kind: KindIdentity, Text: "a different BMC is now using this address", Hint: "Find the current address of the machine's BMC."}
		err = d.rejected
	}
	if err != nil {
		d.logout()
		return err
	}
	d.identity.complete(identity)
	d.lastUsed = time.Now()
	return nil
}

func (d *ipmiDriver) logout() {
	if d.session != nil {
		d.session.logout()
		d.session = nil
	}
}

// send runs a command, as an administrator if the BMC does not allow it to operators.
func (d *ipmiDriver) send(ctx context.Context, request types.Request, response types.Response) error {
	err := d.exchange(ctx, request, response)
	if code, _ := completionCode(err); code != types.CodeInsufficientPrivilege || d.raised {
		return err
	}
	d.role, d.raised = types.PrivilegeLevelAdministrator, true
	failure := d.login(ctx)
	if failure == nil {
		return d.exchange(ctx, request, response)
	}
	d.role = types.PrivilegeLevelOperator
	if kind := KindOf(failure); kind == KindPassword || kind == KindRefused { // the account lacks that role
		return err
	}
	d.raised = false
	return failure
}

// exchange runs a command that may be repeated. Silence can mean a lost packet, a lost session,
// a slow BMC or a dead one: a new login rules out the last, and the second try waits longer.
func (d *ipmiDriver) exchange(ctx context.Context, request types.Request, response types.Response) (err error) {
	for _, wait := range []time.Duration{d.patience.contact, d.patience.answer} {
		if d.session == nil || time.Since(d.lastUsed) > maxIdle {
			if err := d.login(ctx); err != nil {
				return err
			}
		}
		if d.slow {
			wait = d.patience.answer
		}
		d.lastUsed = time.Now()
		err = d.session.WithTimeout(wait).WithRetry(0).Exchange(ctx, request, response)
		if answered(err) {
			d.slow = d.slow || time.Since(d.lastUsed) > d.patience.contact
			return err
		}
		d.logout()
	}
	return err
}

// raw runs a command that is given as bytes.
func (d *ipmiDriver) raw(ctx context.Context, command types.Command, data ...byte) ([]byte, error) {
	var response client.CommandRawResponse
	err := d.send(ctx, rawRequest(command, data), &response)
	return response.Response, err
}

func rawRequest(command types.Command, data []byte) types.Request {
	return &client.CommandRawRequest{NetFn: command.NetFn, Cmd: command.ID, Name: command.Name, Data: data}
}

func (d *ipmiDriver) isOn(ctx context.Context) (bool, error) {
	var status chassis.GetChassisStatusResponse
	err := d.send(ctx, &chassis.GetChassisStatusRequest{}, &status)
	return status.PowerIsOn, explainIPMI(ctx, "report the power state", err)
}

func (d *ipmiDriver) Status(ctx context.Context) (Status, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	on, err := d.isOn(ctx)
	if err != nil {
		return Status{}, err
	}
	return Status{On: on, Protocol: IPMI, UUID: d.identity.uuid, Serials: slices.Clone(d.identity.serials), Model: d.identity.model}, nil
}

// MACs lists none: IPMI has no command for the machine's own cards.
func (*ipmiDriver) MACs(context.Context) ([]string, error) { return nil, nil }

// Check finds nothing: IPMI tells what it cannot do only by refusing it.
func (*ipmiDriver) Check(context.Context, Action) error { return nil }

func (d *ipmiDriver) Power(ctx context.Context, action Action) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	control, known := map[Action]chassis.ChassisControl{
		On:      chassis.ChassisControlPowerUp,
		SoftOff: chassis.ChassisControlSoftShutdown,
		Off:     chassis.ChassisControlPowerDown,
	}[action]
	if !known {
		return &Error{Kind: KindRefused, Text: fmt.Sprintf("unknown power action %q", action)}
	}
	if on, err := d.isOn(ctx); err != nil || on == (action == On) {
		return err
	}
	_, refusal := d.raw(ctx, types.CommandChassisControl, byte(control))
	if refusal != nil && answered(refusal) {
		if on, err := d.isOn(ctx); err == nil && on == (action == On) {
			return nil
		}
	}
	if code, _ := completionCode(refusal); action == SoftOff && isUnsupported(code) {
		return errNoShutdown(fmt.Sprintf(`"%s" (code %02Xh)`, code.String(), byte(code)))
	}
	return explainIPMI(ctx, action.phrase(), refusal)
}

// isUnsupported reports whether a code says "invalid command", "parameter out of range" or "invalid data field".
func isUnsupported(code types.CompletionCode) bool {
	return code == 0xc1 || code == 0xc9 || code == 0xcc
}

// Boot options, from section 28.13 of the IPMI 2.0 specification.
const (
	paramValidBitClearing = 3
	keepAfterTimeout      = 0x08

	paramBootFlags = 5
	flagValid      = 0x80
	flagEFI        = 0x20
	deviceMask     = 0x3c
	devicePXE      = 0x04
)

func (d *ipmiDriver) NetbootOnce(ctx context.Context, mode BootMode) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	// The flags have no way to leave the mode open, and most machines use UEFI.
	err := explainIPMI(ctx, "set the boot override", d.netbootOnce(ctx, mode != ModeBIOS))
	if KindOf(err) == KindRefused && !MayPass(err) {
		return &Error{Kind: KindOverride, Text: err.Error(), Hint: hintOverride}
	}
	return err
}

func (d *ipmiDriver) netbootOnce(ctx context.Context, uefi bool) error {
	// Without this, the override is dropped unless the power-on follows within 60 s. OpenBMC refuses it.
	if _, err := d.raw(ctx, types.CommandSetSystemBootOptions, paramValidBitClearing, keepAfterTimeout); !answered(err) || isBusy(err) {
		return err
	}
	flags := byte(flagValid)
	if uefi {
		flags |= flagEFI
	}
	if _, err := d.raw(ctx, types.CommandSetSystemBootOptions, paramBootFlags, flags, devicePXE, 0, 0, 0); err != nil {
		return err
	}
	got, err := d.raw(ctx, types.CommandGetSystemBootOptions, paramBootFlags, 0, 0)
	if err != nil {
		return err
	}
	// The answer is version, parameter, flags, device. OpenIPMI's BMC shows no flags at all.
	if len(got) < 4 || got[3]&deviceMask != devicePXE || got[2] != 0 && got[2]&flagValid == 0 {
		return errIgnored(fmt.Sprintf("boot flags %.5x", got[min(2, len(got)):]))
	}
	return nil
}

func (d *ipmiDriver) Identify(ctx context.Context, on bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	const longest, indefinitely = 255, 1
	request := []byte{0}
	if on {
		request = []byte{longest, indefinitely}
	}
	_, err := d.raw(ctx, types.CommandChassisIdentify, request...)
	if on && err != nil && answered(err) && !isBusy(err) { // the second byte is optional
		_, err = d.raw(ctx, types.CommandChassisIdentify, longest)
	}
	return explainIPMI(ctx, "set the identify LED", err)
}

func (d *ipmiDriver) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.logout()
	return nil
}

// completionCode returns the code with which the BMC refused a command.
func completionCode(err error) (types.CompletionCode, bool) {
	if e, ok := errors.AsType[*types.ResponseError](err); ok {
		return e.CompletionCode(), true
	}
	return 0, false
}

// answered reports whether the BMC carried out a command or refused it.
func answered(err error) bool {
	_, refused := completionCode(err)
	return err == nil || refused
}

// isBusy reports whether the BMC refused a command for a reason that passes.
func isBusy(err error) bool {
	switch code, _ := completionCode(err); code {
	case types.CodeNodeBusy, types.CodeProcessTimeout, types.CodeCannotProvideResponseFirmwareUpdate, types.CodeCannotProvideResponseBMCInitialize:
		return true
	}
	return false
}

// isGlitch reports whether a code says that the BMC has failed, and has nothing against the command.
func isGlitch(code types.CompletionCode) bool {
	const noResponse, unavailable, notNow, unspecified = 0xce, 0xd3, 0xd5, 0xff
	return code == noResponse || code == unavailable || code == notNow || code == unspecified
}

// explainIPMI turns any failure to do something into an *Error.
func explainIPMI(ctx context.Context, what string, err error) error {
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case KindOf(err) != "":
		return err
	case errors.Is(err, client.ErrRAKPAuthentication):
		return &Error{Kind: KindPassword, Text: "the BMC rejected the username or password", Hint: hintPassword}
	}
	if e, ok := errors.AsType[*types.RmcpStatusError](err); ok {
		return explainLogin(e.StatusCode())
	}
	code, refused := completionCode(err)
	if !refused {
		if errors.Is(err, types.ErrUnpackedDataTooShort) { // as some BMCs refuse a cipher suite
			return explainLogin(types.RmcpStatusCodeNoCipherSuiteMatch)
		}
		return errNoIPMI()
	}

	e := &Error{Kind: KindRefused, Text: fmt.Sprintf(`the BMC refused to %s: "%s" (code %02Xh)`, what, code.String(), byte(code)), Hint: hintRefused}
	switch {
	case code == types.CodeOK:
		e.Text = "the BMC returned an invalid IPMI response"
	case code == types.CodeInsufficientPrivilege:
		e.Hint = hintRole
	case isBusy(err):
		e.Kind, e.Hint = KindBusy, hintBusy
		e.Firmware = code == types.CodeCannotProvideResponseFirmwareUpdate
	case isGlitch(code):
		e.Glitch = true
	}
	return e
}

func explainLogin(status types.RmcpStatusCode) error {
	words := fmt.Sprintf(`"%s" (status %02Xh)`, status.String(), byte(status))
	switch status {
	case types.RmcpStatusCodeUnauthorizedName, types.RmcpStatusCodeInvalidNameLength, types.RmcpStatusCodeInvalidIntegrityCheckValue:
		return &Error{Kind: KindPassword, Text: "the BMC rejected the username or password: " + words, Hint: hintPassword}
	case types.RmcpStatusCodeNoResToCreateSess, types.RmcpStatusCodeNoResToCreateSessAtRole:
		return &Error{Kind: KindBusy, Text: "the BMC reached its session limit: " + words, Hint: hintSessions}
	}
	return &Error{Kind: KindRefused, Text: "the BMC refused to open a session: " + words, Hint: hintRole + " Cipher suite 17 or 3 must be enabled."}
}
