package bmc

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/lpmos/lpmos/agent/plain"
)

// EnableIPMI enables IPMI over LAN for a BMC and for the session's account. It calls begin before it writes, and
// reports whether anything had to change.
func EnableIPMI(ctx context.Context, driver Driver, begin func() error) (changed bool, err error) {
	switch d := driver.(type) {
	case *ipmiDriver:
		return false, nil
	case *redfishDriver:
		d.mu.Lock()
		defer d.mu.Unlock()
		changed, err = d.enableIPMI(ctx, begin)
		return changed && err == nil, d.explain(ctx, "enable IPMI", err)
	}
	return false, &Error{Kind: KindRefused, Text: "IPMI can be enabled only on a Redfish BMC"}
}

func (d *redfishDriver) enableIPMI(ctx context.Context, begin func() error) (changed bool, err error) {
	if !d.target.fitsIPMI() {
		return false, &Error{Kind: KindRefused, Text: "the credentials exceed the IPMI limits of 16 bytes for the username and 20 for the password",
			Hint: "Set a shorter username or password on the BMC and in LPMOS."}
	}
	protocols, err := d.networkProtocols(ctx)
	if err != nil {
		return false, err
	}
	own, err := d.ownAccount(ctx) // most BMCs need no change there, and may hide it
	if isUnanswered(err) && !errors.Is(err, errAccountUnlisted) {
		return false, err
	}
	isOff := !*protocols.IPMI.ProtocolEnabled
	if !isOff && !own.lacksIPMI() {
		return false, nil
	}
	if err := begin(); err != nil {
		return false, err
	}
	if isOff {
		if err := d.enableIPMIProtocol(ctx, protocols.Path); err != nil {
			return false, err
		}
	}
	if !own.lacksIPMI() {
		return true, nil
	}
	err = d.allowIPMI(ctx, own)
	if own.AllowedTypes == nil && notWritable(err) { // this BMC grants IPMI by other means
		return isOff, nil
	}
	return true, err
}

func (a account) lacksIPMI() bool {
	isOffered := a.AllowedTypes == nil || slices.Contains(a.AllowedTypes, "IPMI")
	return isOffered && len(a.AccountTypes) > 0 && !slices.Contains(a.AccountTypes, "IPMI")
}

// networkProtocols returns the resource with the IPMI setting. Its ProtocolEnabled is not nil.
func (d *redfishDriver) networkProtocols(ctx context.Context) (resource, error) {
	r, err := d.get(ctx, d.system)
	if err == nil && len(r.Links.ManagedBy) > 0 {
		r, err = d.get(ctx, r.Links.ManagedBy[0].Path)
	}
	if err == nil && r.NetworkProtocol.Path != "" {
		r, err = d.get(ctx, r.NetworkProtocol.Path)
	}
	if err == nil && r.IPMI.ProtocolEnabled == nil {
		err = &Error{Kind: KindRefused, Text: "the BMC has no IPMI setting in Redfish", Hint: hintConsole}
	}
	return r, err
}

// enableIPMIProtocol reads the setting back. The BMC may restart its network services first.
func (d *redfishDriver) enableIPMIProtocol(ctx context.Context, path string) error {
	if err := d.patch(ctx, path, map[string]any{"IPMI": map[string]bool{"ProtocolEnabled": true}}); err != nil {
		return err
	}
	for range 5 {
		r, _ := d.get(ctx, path) // empty after a failure
		if r.IPMI.ProtocolEnabled != nil && *r.IPMI.ProtocolEnabled {
			return nil
		}
		if err := plain.Sleep(ctx, d.patience.pause); err != nil {
			return err
		}
	}
	return &Error{Kind: KindRefused, Text: "the BMC accepted the request to enable IPMI, but does not report it as enabled", Hint: hintRefused}
}

// allowIPMI sends the password along, because IPMI needs it in clear text and the BMC may have kept only a hash.
func (d *redfishDriver) allowIPMI(ctx context.Context, own account) error {
	change := map[string]any{"AccountTypes": append(own.AccountTypes, "IPMI"), "Password": d.target.Password}
	err := d.patchUnread(ctx, own.path, own.etag, change)
	if httpStatus(err) == http.StatusBadRequest { // it may count as a reused password, or as a second change
		delete(change, "Password")
		return d.patchUnread(ctx, own.path, own.etag, change)
	}
	return err
}
