package bmc

import (
	"context"
	"slices"
	"strings"
)

func (d *redfishDriver) BootMediumOnce(ctx context.Context) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	err := d.bootMediumOnce(ctx)
	if KindOf(err) == KindOverride || notWritable(err) {
		err = &Error{Kind: KindMedium, Text: "the BMC did not accept the virtual CD boot override", Hint: "Create a boot ISO with lpmos machine medium, mount it manually, and select it from the boot menu."}
	}
	return d.explain(ctx, "set the virtual CD boot override", err)
}

func (d *redfishDriver) bootMediumOnce(ctx context.Context) error {
	system, err := d.get(ctx, d.system)
	if err != nil {
		return err
	}
	if system.isDell() && len(system.Links.ManagedBy) > 0 {
		manager, err := d.get(ctx, system.Links.ManagedBy[0].Path)
		if err != nil {
			return err
		}
		for name, a := range manager.Actions.Oem { // what comes before the dot changes with the firmware
			if strings.HasSuffix(name, ".ImportSystemConfiguration") {
				return d.bootDellMedium(ctx, a)
			}
		}
	}
	return d.bootOnce(ctx, virtualCDTarget(system, d.root.Vendor), ModeUEFI)
}

// virtualCDTarget chooses between Cd and UsbCd. On Supermicro, Cd is a physical drive, except on the ARS-111GL-NHR.
// The BMC's vendor counts too, because resellers put their own name on the system.
func virtualCDTarget(system resource, bmcVendor string) string {
	isSupermicro := strings.Contains(strings.ToLower(system.Manufacturer+" "+bmcVendor), "supermicro")
	switch {
	case !slices.Contains(system.Boot.Targets, "UsbCd"):
		return "Cd"
	case !slices.Contains(system.Boot.Targets, "Cd"):
		return "UsbCd"
	case isSupermicro && !strings.Contains(strings.ToUpper(system.Model), "ARS-111GL-NHR"):
		return "UsbCd"
	}
	return "Cd"
}

// bootDellMedium sets two attributes of the iDRAC, on which Cd is a real drive too. Its parser takes no white space.
func (d *redfishDriver) bootDellMedium(ctx context.Context, importing action) error {
	const settings = `<SystemConfiguration><Component FQDD="iDRAC.Embedded.1"><Attribute Name="ServerBoot.1#BootOnce">Enabled</Attribute>` +
		`<Attribute Name="ServerBoot.1#FirstBootDevice">VCD-DVD</Attribute></Component></SystemConfiguration>`
	send := func(target any) error {
		return d.act(ctx, importing, map[string]any{"ImportBuffer": settings, "ShareParameters": map[string]any{"Target": target}})
	}
	err := send("ALL")
	if notWritable(err) { // newer firmware wants a list
		return send([]string{"ALL"})
	}
	return err
}
