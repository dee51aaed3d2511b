package bmc

import (
	"context"
	"net/http"
	"sync"
)

type redfishDriver struct {
	mu sync.Mutex
	redfishSession
	sent sentReset

	sharedSerial bool // of a system that was named

	controllers map[string]controllerLinks // by Controller.ID, from the last call of Storage; nil if that failed
}

func openRedfish(ctx context.Context, t Target, p patience) (*redfishDriver, error) {
	d := &redfishDriver{redfishSession: redfishSession{target: t, patience: p}}
	err := d.connect(ctx)
	if err == nil {
		d.system, err = d.findSystem(ctx)
	}
	if err != nil {
		_ = d.Close()
		return nil, d.explain(ctx, "list its systems", err)
	}
	return d, nil
}

func (d *redfishDriver) Status(ctx context.Context) (Status, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	undone := d.followReset(ctx)
	system, err := d.settledSystem(ctx)
	if err != nil {
		return Status{}, d.explain(ctx, "report the power state", err)
	}
	return Status{
		On:           system.PowerState != "Off",
		Protocol:     Redfish,
		Pin:          *d.transport.pin.Load(),
		UUID:         formatUUID(uuidBytes(system.UUID)),
		Serials:      system.serials(),
		SharedSerial: d.sharedSerial,
		Model:        system.model(),
		Health:       system.health(),
		BIOSVersion:  firmwareVersion(system.BiosVersion),
		manager:      system.managerPath(),
		Stopping:     system.PowerState == "PoweringOff",
		Undone:       undone,
	}, nil
}

func (d *redfishDriver) Check(ctx context.Context, action Action) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.explain(ctx, "return the system details", d.check(ctx, action))
}

func (d *redfishDriver) Power(ctx context.Context, action Action) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.explain(ctx, action.phrase(), d.power(ctx, action))
}

func (d *redfishDriver) NetbootOnce(ctx context.Context, mode BootMode) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.explain(ctx, "set the network boot override", d.bootOnce(ctx, "Pxe", mode))
}

func (d *redfishDriver) Identify(ctx context.Context, on bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.explain(ctx, "set the identify LED", d.identify(ctx, on))
}

func (d *redfishDriver) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.logout()
}

func (d *redfishDriver) identify(ctx context.Context, on bool) error {
	path := d.system
	r, err := d.get(ctx, path)
	if err == nil && r.LocationIndicatorActive == nil && r.IndicatorLED == "" && len(r.Links.Chassis) > 0 {
		path = r.Links.Chassis[0].Path
		r, err = d.get(ctx, path)
	}
	switch {
	case isAbsent(err) && path != d.system:
		return errNoLight()
	case err != nil:
		return err
	case r.LocationIndicatorActive != nil:
		return d.patch(ctx, path, map[string]bool{"LocationIndicatorActive": on})
	}
	err = d.setLED(ctx, path, on) // one whose state is unknown is not shown, and may still work
	if r.IndicatorLED == "" && notWritable(err) {
		return errNoLight()
	}
	return err
}

func (d *redfishDriver) setLED(ctx context.Context, path string, on bool) error {
	if !on {
		return d.patch(ctx, path, map[string]string{"IndicatorLED": "Off"})
	}
	err := d.patch(ctx, path, map[string]string{"IndicatorLED": "Blinking"})
	if httpStatus(err) == http.StatusBadRequest {
		return d.patch(ctx, path, map[string]string{"IndicatorLED": "Lit"})
	}
	return err
}

func errNoLight() error {
	return &Error{Kind: KindRefused, Text: "the BMC reports no identify LED for this machine", Hint: "Find the machine by its serial number, or by its rack and unit labels."}
}
