package power

import (
	"context"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// WithSession calls use in a session with the machine's BMC, after the checks that apply to its power.
// It works on any node.
func (c *Controller) WithSession(ctx context.Context, m *fleet.Machine, use func(bmc.Driver, fleet.PowerReading) error) error {
	j := &job{Controller: c, m: m}
	return j.inSession(ctx, func() error { return use(j.driver, j.reading) })
}

func (j *job) inSession(ctx context.Context, use func() error) error {
	m := j.m
	if !m.HasBMC() {
		return &bmc.Error{Kind: fleet.ProblemSetup, Text: "the machine has no BMC", Hint: "Add it with lpmos machine bmc " + m.Name + " ADDRESS"}
	}
	defer j.disconnect()
	err := j.connect(ctx)
	// A running request records its own readings. A rejected password is always recorded, or it would be repeated.
	isReading := m.Power.Request == nil && !bmc.MayPass(err) && ctx.Err() == nil
	if isReading || bmc.KindOf(err) == bmc.KindPassword {
		j.record(ctx, err)
	}
	if err != nil {
		return j.nameNode(err)
	}
	return j.nameNode(use())
}

// WithBIOS is WithSession for a BMC that has BIOS settings.
func (c *Controller) WithBIOS(ctx context.Context, m *fleet.Machine, use func(bmc.BIOSEditor, fleet.PowerReading) error) error {
	return c.WithSession(ctx, m, func(driver bmc.Driver, reading fleet.PowerReading) error {
		editor, canEdit := driver.(bmc.BIOSEditor)
		if !canEdit {
			return &bmc.Error{Kind: bmc.KindRefused,
				Text: "BIOS settings require Redfish, but the machine is controlled through " + bmc.NameOf(reading.Protocol),
				Hint: "Use the BIOS setup on the console or, if the BMC has Redfish, run lpmos machine bmc " + m.Name + " redfish://ADDRESS"}
		}
		return use(editor, reading)
	})
}
