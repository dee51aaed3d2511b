package power

import (
	"cmp"
	"context"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// FirmwareInventory reads a machine's firmware versions from its BMC. That can take a minute, so it gives way to a
// power request. It works on any node.
func (c *Controller) FirmwareInventory(ctx context.Context, m *fleet.Machine) (inventory bmc.FirmwareInventory, err error) {
	if m.Power.Request != nil {
		return inventory, interruptedBy(errStorageYielded)
	}
	ctx, stopLogin := c.yieldingToPower(ctx, m, nil)
	defer stopLogin(nil)
	j := &job{Controller: c, m: m}
	err = j.inSession(ctx, func() (err error) {
		reader, canRead := j.driver.(bmc.FirmwareReader)
		if !canRead {
			return &bmc.Error{Kind: bmc.KindRefused,
				Text: "the firmware inventory requires Redfish, but the machine is controlled through " + bmc.NameOf(j.reading.Protocol),
				Hint: "If the BMC has Redfish, run lpmos machine bmc " + m.Name + " redfish://ADDRESS"}
		}
		reading, stop := c.yieldingToPower(ctx, m, j.queue)
		defer stop(nil)
		inventory, err = reader.FirmwareInventory(reading)
		if err != nil && reading.Err() != nil {
			return interruptedBy(context.Cause(reading))
		}
		return err
	})
	if err != nil && ctx.Err() != nil {
		err = interruptedBy(context.Cause(ctx))
	}
	return inventory, err
}

func interruptedBy(cause error) error { return &bmc.Error{Kind: bmc.KindBusy, Text: cause.Error()} }

// recordFirmwareVersions logs the BIOS and BMC versions if they have changed. A version that cannot be read, as on
// some machines that are off, keeps its last value.
func (j *job) recordFirmwareVersions(ctx context.Context) {
	reader, canRead := j.driver.(bmc.FirmwareReader)
	if !canRead {
		return
	}
	bmcVersion, _ := reader.BMCVersion(ctx, j.status) // the next poll tries again
	known := j.m.Power.Versions
	versions := fleet.FirmwareVersions{BIOS: cmp.Or(j.status.BIOSVersion, known.BIOS), BMC: cmp.Or(bmcVersion, known.BMC)}
	if versions != known {
		_ = j.note(ctx, fleet.NotePower{Versions: &versions}) // likewise
	}
}
