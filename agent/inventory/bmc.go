package inventory

import (
	"context"

	"github.com/lpmos/lpmos/agent/ipmi"
	"github.com/lpmos/lpmos/agent/wire"
)

// bmc reports a management controller that SMBIOS announces or that answers at
// the IPMI device.
func (m machine) bmc(tables []structure) *wire.BMC {
	var announced *wire.BMC
	if s := first(tables, smbiosIPMI); s.data != nil {
		announced = &wire.BMC{Interface: ipmiInterface(s.byteAt(4))}
	}
	device, done, err := m.probe.BMC()
	if err != nil {
		return announced
	}
	defer done()
	found := ipmi.Describe(context.Background(), device)
	if announced != nil {
		found.Interface = announced.Interface
	}
	return &found
}

// ipmiInterface names the kinds of SMBIOS type 38 (DSP0134, table 103).
func ipmiInterface(b byte) string {
	switch b {
	case 1:
		return "kcs"
	case 2:
		return "smic"
	case 3:
		return "bt"
	case 4:
		return "ssif"
	}
	return ""
}
