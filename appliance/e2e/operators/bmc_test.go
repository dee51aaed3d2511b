package operators

import (
	"context"
	"slices"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc"
)

// fault is what is wrong with a BMC.
type fault string

const (
	healthy                 fault = ""
	silent                  fault = "does not answer"
	refusesPassword         fault = "refuses the password"
	refusesPowerOn          fault = "refuses to power on"
	losesAnswers            fault = "switches, but its answer is lost"
	losesOverride           fault = "loses the boot override"
	firmwareIgnoresOverride fault = "keeps a boot override that the firmware ignores"
)

var faults = []fault{silent, refusesPassword, refusesPowerOn, losesAnswers, losesOverride, firmwareIgnoresOverride}

// driver is a session with a host's BMC.
type driver struct{ h *host }

func (w *world) openBMC(ctx context.Context, t bmc.Target) (bmc.Driver, error) {
	if w.hosts[0].redfish != nil {
		return w.openRedfish(ctx, t)
	}
	d := driver{w.hosts[slices.IndexFunc(w.hosts, func(h *host) bool { return h.bmcAddress == t.Addr.String() })]}
	if w.newRelay != nil {
		if _, err := t.Dial(ctx, "udp", d.h.bmcAddress+":623"); err != nil {
			return nil, d.failure(bmc.KindUnreachable)
		}
	}
	err := d.request(ctx, func() error {
		if d.h.fault == refusesPassword {
			if d.h.truth != nil {
				d.h.truth.passwordRefused = true
			}
			return d.failure(bmc.KindPassword)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return d, nil
}

// request does something at once, and answers a moment later.
func (d driver) request(ctx context.Context, do func() error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	d.h.mu.Lock()
	err, delay := d.failure(bmc.KindUnreachable), 8*time.Second
	if d.h.fault != silent {
		err, delay = do(), d.h.between(50*time.Millisecond, time.Second)
	}
	if err != nil {
		d.h.truth.readsPower(d.h.stage, err)
	}
	d.h.mu.Unlock()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(delay):
		return err
	}
}

func (d driver) failure(kind bmc.Kind) error {
	return &bmc.Error{Kind: kind, Text: "the BMC " + string(d.h.fault), Hint: "Mend it."}
}

func (d driver) Status(ctx context.Context) (status bmc.Status, err error) {
	err = d.request(ctx, func() error {
		d.h.comeUpLate()
		d.h.truth.readsPower(d.h.stage, nil)
		status = bmc.Status{On: d.h.stage != off, Protocol: bmc.IPMI, UUID: d.h.uuid, Serials: []string{d.h.serial}}
		return nil
	})
	return status, err
}

func (d driver) Power(ctx context.Context, action bmc.Action) error {
	h := d.h
	return d.request(ctx, func() error {
		h.say("LPMOS tells the BMC of %s: %s", h.name, action)
		h.truth.isSwitched(action == bmc.On)
		switch {
		case action == bmc.On && h.fault == refusesPowerOn:
			return d.failure(bmc.KindRefused)
		case action == bmc.On && h.stage == off:
			h.judgePowerOn()
			h.noteMemberStart()
			h.poweredOn()
			h.start()
		case action != bmc.On && h.stage != off:
			h.switchOff(action)
		}
		if h.fault == losesAnswers {
			return d.failure(bmc.KindUnreachable)
		}
		return nil
	})
}

func (h *host) switchOff(action bmc.Action) {
	lostPower := h.judgeShutdown()
	stop := func() {
		lostPower()
		h.stop()
	}
	switch {
	case action != bmc.Off && h.stage == hung:
	case action == bmc.Off || h.stage != inSystem:
		stop()
	case h.shutdownTime > 0:
		if h.truth != nil {
			h.truth.note(h.stage)
			h.truth.shuttingDown = true
		}
		h.next(h.shutdownTime, h.shutdownTime+time.Second, stop)
	}
}

func (d driver) NetbootOnce(ctx context.Context, _ bmc.BootMode) error {
	d.h.mu.Lock()
	d.h.truth.preparesNetboot(d.h.stage)
	d.h.mu.Unlock()
	return d.request(ctx, func() error {
		if d.h.fault == losesOverride {
			return d.failure(bmc.KindOverride)
		}
		d.h.override = true
		return nil
	})
}

func (driver) MACs(context.Context) ([]string, error) { return nil, nil }

func (driver) Check(context.Context, bmc.Action) error { return nil }
func (driver) Identify(context.Context, bool) error    { return nil }
func (driver) Close() error                            { return nil }

func (w *world) breakBMC() {
	h := pick(w, w.hosts)
	h.fault, h.brokeAt = pick(w, faults), time.Now()
	w.say("the BMC of %s %s", h.name, h.fault)
}

func (w *world) mendBMCs() {
	for _, h := range w.hosts {
		if h.fault != healthy {
			h.fault = healthy
			w.say("the BMC of %s is mended", h.name)
		}
	}
}
