package planner

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// mayUseLACP reports whether the new OS may put a NIC into an 802.3ad bond, whether that bond comes from the settings,
// from a network configuration file, or from the running OS.
func (o *bootCheck) mayUseLACP(set settings.Settings, nic wire.NIC) bool {
	config := ReadNetworkTemplate(set.NetworkConfig).For(o.m, "")
	network, err := networkFor(set, o.m, o.img)
	if err == nil && len(network.links) > 0 { // the plan reports the error
		config = networkYAML(network.links, forNetplan)
	}
	devices := readDevices(config)
	macs := map[string]string{}
	for _, d := range devices {
		macs[d.Name], _ = wire.ParseFullMAC(d.matchedMAC)
	}
	// A member without a MAC could be any NIC, because the new OS chooses the names.
	mayBeNIC := func(member string) bool { return macs[member] == "" || strings.EqualFold(macs[member], nic.MAC) }
	return slices.ContainsFunc(devices, func(d networkDevice) bool {
		isLACP := d.Bond == "802.3ad" || d.Bond == "4" // the kernel also takes the mode's number
		return isLACP && slices.ContainsFunc(d.members, mayBeNIC)
	})
}
