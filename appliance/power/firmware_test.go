package power

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestPollsFollowAFirmwareUpdate(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(c *Controller) { c.waits.poll = 20 * time.Millisecond })
	h := r.add(bmc.Redfish, true, "old-firmware")
	await := func(want fleet.FirmwareVersions) {
		t.Helper()
		r.Until("BIOS "+want.BIOS, func() bool { return r.machine(h).Power.Versions == want })
	}
	await(fleet.FirmwareVersions{BIOS: "0.9", BMC: "1.10"})
	r.check(h.SetFaults())
	await(fleet.FirmwareVersions{BIOS: "1.0", BMC: "2.30"})
}

// endlessInventory is a BMC that never finishes listing its firmware.
type endlessInventory struct {
	bmc.Driver
	bmc.FirmwareReader
	reading *atomic.Bool
}

func (d endlessInventory) FirmwareInventory(ctx context.Context) (bmc.FirmwareInventory, error) {
	d.reading.Store(true)
	<-ctx.Done()
	return bmc.FirmwareInventory{}, ctx.Err()
}

func TestReadingFirmwareGivesWayToAPowerRequest(t *testing.T) {
	t.Parallel()
	var reading atomic.Bool
	r := newRig(t, 1, func(c *Controller) {
		open := c.open
		c.open = func(ctx context.Context, target bmc.Target) (bmc.Driver, error) {
			driver, err := open(ctx, target)
			if err != nil {
				return nil, err
			}
			return endlessInventory{driver, driver.(bmc.FirmwareReader), &reading}, nil
		}
	})
	h := r.add(bmc.Redfish, false)
	result := make(chan error, 1)
	go func() {
		_, err := r.controller.FirmwareInventory(t.Context(), r.machine(h))
		result <- err
	}()
	r.Until("the reading", reading.Load)
	r.do(fleet.AskPower{MachineID: h.id, Action: fleet.PowerOn})
	r.want(h, "disk", "")
	if err := <-result; bmc.KindOf(err) != bmc.KindBusy {
		t.Errorf("got %v, want a busy BMC", err)
	}
}
