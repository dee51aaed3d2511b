package bmc

import (
	"context"
	"fmt"
	"net/http"
	"strings"
)

// netbootOnce tries the system itself first. Writing to its pending settings instead loses
// the override on iDRAC 7 to 9, but is the only way on iDRAC 10 and AMI boards.
func (d *redfishDriver) netbootOnce(ctx context.Context, uefi bool) error {
	system, err := d.get(ctx, d.system)
	if err != nil {
		return err
	}
	want := bootOverride{Enabled: "Once", Target: "Pxe"}
	if system.Boot.Mode != "" { // Supermicro X10 has no mode, and refuses a request that names one
		want.Mode = "Legacy"
		if uefi {
			want.Mode = "UEFI"
		}
	}

	err = d.setBoot(ctx, d.system, want)
	pending := system.Settings.SettingsObject.Path
	if pending == "" && mentions(err, "FutureStateURI") {
		pending = strings.TrimSuffix(d.system, "/") + "/SD"
	}
	if pending != "" && notWritable(err) {
		err = d.setBoot(ctx, pending, want)
	}
	if notWritable(err) {
		return &Error{Kind: KindOverride, Text: "the BMC refused the boot override: " + d.words(err), Hint: hintOverride}
	}
	return err
}

// setBoot writes the override to one resource, and believes only what it reads back.
func (d *redfishDriver) setBoot(ctx context.Context, path string, want bootOverride) error {
	refusal := d.patch(ctx, path, map[string]any{"Boot": want})
	if notWritable(refusal) && want.Mode != "" { // HPE shows a mode that cannot be written
		want.Mode = ""
		refusal = d.patch(ctx, path, map[string]any{"Boot": want})
	}
	if refusal != nil && !notWritable(refusal) {
		return refusal
	}

	for try := 1; ; try++ {
		got, err := d.get(ctx, path)
		if err == nil && path != d.system && !got.Boot.fulfils(want) {
			got, err = d.get(ctx, d.system) // pending settings may be applied at once
		}
		switch {
		case err != nil:
			return err
		case got.Boot.fulfils(want): // iDRAC 8 may refuse it and set it all the same
			return nil
		case refusal != nil:
			return refusal
		case got.Boot.Enabled == "Once" && got.Boot.Target == "UefiTarget": // iDRAC names the network card instead
			return nil
		case try == 2:
			return errIgnored(d.target.clean(fmt.Sprintln(got.Boot.Enabled, got.Boot.Target, got.Boot.Mode)))
		}
		if err := sleep(ctx, d.patience.pause); err != nil {
			return err
		}
	}
}

func (b bootOverride) fulfils(want bootOverride) bool {
	return b.Enabled == want.Enabled && b.Target == want.Target && (want.Mode == "" || b.Mode == "" || b.Mode == want.Mode)
}

// notWritable reports whether a change was refused for its content or its place.
func notWritable(err error) bool {
	status := httpStatus(err)
	return (status == http.StatusBadRequest || status == http.StatusMethodNotAllowed) && !notNow(err)
}
