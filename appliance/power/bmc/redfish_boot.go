package bmc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// bootOnce tries the system itself first. Writing to its pending settings instead loses
// the override on iDRAC 7 to 9, but is the only way on iDRAC 10 and AMI boards.
func (d *redfishDriver) bootOnce(ctx context.Context, target string, known BootMode) error {
	system, err := d.get(ctx, d.system)
	if err != nil {
		return err
	}
	mode := d.modeFor(system, known)
	named := mode != system.Boot.Mode || d.forgetsMode(system)

	err = d.setBoot(ctx, d.system, target, mode, named)
	pending := system.Settings.SettingsObject.Path
	if pending == "" && mentions(err, "FutureStateURI") {
		pending = strings.TrimSuffix(d.system, "/") + "/SD"
	}
	if pending != "" && notWritable(err) {
		err = d.setBoot(ctx, pending, target, mode, named)
	}
	if notWritable(err) {
		return &Error{Kind: KindOverride, Text: "the BMC rejected the boot override: " + d.words(err), Hint: hintOverride}
	}
	return err
}

// modeFor returns the mode in which the network boot has to be, or "" if the BMC must not be told one.
func (d *redfishDriver) modeFor(system resource, known BootMode) string {
	switch {
	case system.Boot.Mode == "": // Supermicro X10 has no mode, and refuses a request that names one
		return ""
	case d.isIDRAC(system): // it shows the firmware's own mode, and naming one queues a job that changes that for good
		return ""
	case known == ModeUnknown:
		return system.Boot.Mode
	}
	return string(known)
}

// isIDRAC lets the BMC's vendor decide before the system's, because some Dell servers have another BMC. An iDRAC
// under another brand still has Dell's name for its system.
func (d *redfishDriver) isIDRAC(system resource) bool {
	controller := resource{Manufacturer: cmp.Or(d.root.Vendor, system.Manufacturer), Path: system.Path}
	return controller.isDell() && !d.forgetsMode(system)
}

var modeForgetters = lazyregexp.New(`(?i)super ?micro|\bAMI\b|American Megatrends|MegaRAC`)

// forgetsMode reports whether the BMC is of a make that needs the mode in every override.
func (d *redfishDriver) forgetsMode(system resource) bool {
	isAMI := strings.HasSuffix(strings.TrimSuffix(d.system, "/"), "/Self") // under whatever brand
	return isAMI || modeForgetters.MatchString(system.Manufacturer+" "+d.root.Vendor+" "+d.root.Product)
}

// setBoot writes the override to one resource. A mode that was left out is named after all if the BMC misses it.
func (d *redfishDriver) setBoot(ctx context.Context, path, target, mode string, named bool) error {
	plain := bootOverride{Enabled: "Once", Target: target}
	full := bootOverride{Enabled: "Once", Target: target, Mode: mode}
	if mode == "" {
		_, err := d.writeBoot(ctx, path, plain)
		return err
	}
	if !named {
		shown, err := d.writeBoot(ctx, path, plain)
		lostMode := shown.Mode != "" && shown.Mode != mode
		wantsMode := notWritable(err) && mentions(err, "BootSourceOverrideMode", "PropertyMissing")
		if !lostMode && !wantsMode {
			return err
		}
	}
	_, err := d.writeBoot(ctx, path, full)
	if named && notWritable(err) { // HPE shows a mode that cannot be written
		_, err = d.writeBoot(ctx, path, plain)
	}
	return err
}

// writeBoot believes only what it reads back, and returns that.
func (d *redfishDriver) writeBoot(ctx context.Context, path string, want bootOverride) (shown bootOverride, err error) {
	refusal := d.patch(ctx, path, map[string]any{"Boot": want})
	if refusal != nil && !notWritable(refusal) {
		return shown, refusal
	}
	for try := 1; ; try++ {
		got, err := d.get(ctx, path)
		if err == nil && path != d.system && !got.Boot.fulfils(want) {
			got, err = d.get(ctx, d.system) // pending settings may be applied at once
		}
		switch {
		case err != nil:
			return shown, err
		case refusal != nil && got.Boot.Target == want.Target && got.Boot.fulfils(want): // iDRAC 8 may refuse it and set it all the same
			return got.Boot.bootOverride, nil
		case refusal != nil:
			return shown, refusal
		case got.Boot.fulfils(want):
			return got.Boot.bootOverride, nil
		case try == 2:
			return got.Boot.bootOverride, errIgnored(d.target.clean(fmt.Sprintln(got.Boot.Enabled, got.Boot.Target, got.Boot.Mode)))
		}
		if err := plain.Sleep(ctx, d.patience.pause); err != nil {
			return shown, err
		}
	}
}

// fulfils allows for the ways in which BMCs show a network boot. iDRAC and Supermicro name the card's boot
// entry in place of Pxe, and sushy-tools calls every override Continuous.
func (b bootOverride) fulfils(want bootOverride) bool {
	enabled := b.Enabled == "Once" || b.Enabled == "Continuous"
	rightTarget := slices.Contains([]string{want.Target, "UefiTarget", "UefiBootNext"}, b.Target)
	rightMode := want.Mode == "" || b.Mode == "" || b.Mode == want.Mode
	return enabled && rightTarget && rightMode
}

// notWritable reports whether a change was refused for its content or its place.
func notWritable(err error) bool {
	if failed, ok := errors.AsType[*failedTask](err); ok {
		return !notNow(failed) && !failed.isInternal()
	}
	status := httpStatus(err)
	return (status == http.StatusBadRequest || status == http.StatusMethodNotAllowed) && !notNow(err)
}
