package bmc

import (
	"context"
	"slices"
	"strings"
)

// maxCards is how many network interfaces of a system are read.
const maxCards = 32

// serials allows for Dell, which has the machine's serial number (the service tag) in SKU. With other
// vendors that is a part number.
func (r resource) serials() []string {
	serials := []string{oneLine(r.SerialNumber)}
	if r.isDell() {
		serials = []string{oneLine(r.SKU), oneLine(r.SerialNumber)}
	}
	return slices.DeleteFunc(serials, func(s string) bool { return s == "" })
}

// isDell also knows Dell's servers under other brands, by the name that every iDRAC gives its system.
func (r resource) isDell() bool {
	return strings.HasPrefix(strings.ToLower(r.Manufacturer), "dell") || strings.Contains(r.Path, "/System.Embedded.")
}

func (r resource) hasSerial(serial string) bool {
	return slices.ContainsFunc(r.serials(), func(s string) bool { return strings.EqualFold(s, serial) })
}

func (r resource) model() string {
	if strings.HasPrefix(r.Model, r.Manufacturer) || r.Model == "" {
		return oneLine(r.Model)
	}
	return oneLine(r.Manufacturer + " " + r.Model)
}

// health is the worse of the system's own and that of its parts.
func (r resource) health() string {
	for _, health := range []string{"Critical", "Warning", "OK"} {
		if r.Status.Health == health || r.Status.HealthRollup == health {
			return health
		}
	}
	return ""
}

func (d *redfishDriver) MACs(ctx context.Context) ([]string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	system, err := d.get(ctx, d.system)
	if err != nil {
		return nil, d.explain(ctx, "return the system details", err)
	}
	macs, err := d.macsOf(ctx, system)
	return macs, d.explain(ctx, "list the NICs", err)
}

// macsOf returns the system's MACs. It skips NICs that the BMC refuses to show, because many BMCs know the NICs only
// while the machine is powered on.
func (d *redfishDriver) macsOf(ctx context.Context, system resource) (macs []string, err error) {
	if system.EthernetInterfaces.Path == "" {
		return nil, nil
	}
	cards, _, err := d.members(ctx, system.EthernetInterfaces.Path, maxCards)
	if isUnanswered(err) {
		return nil, err
	}
	for _, path := range cards {
		card, err := d.get(ctx, path)
		if isUnanswered(err) {
			return nil, err
		}
		// The USB link to the BMC is no NIC, and may have the same MAC in every server.
		if card.Links.HostInterface.Path != "" || card.ID == "ToManager" {
			continue
		}
		// A bond gives its ports one address, and the permanent one is what firmware boots with.
		for _, mac := range []string{card.PermanentMACAddress, card.MACAddress} {
			if mac != "" && !slices.Contains(macs, mac) {
				macs = append(macs, mac)
			}
		}
	}
	return macs, nil
}
