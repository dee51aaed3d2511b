package main

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
)

// serveBIOSRack serves the BMCs of SRV-1 to SRV-6, with PXE off, from 127.0.9.1 on.
func serveBIOSRack(ts *testscript.TestScript, _ bool, _ []string) {
	for i, server := range [][]string{{bmcsim.Dell}, {bmcsim.Dell}, {bmcsim.HPE}, {bmcsim.HPE, "bios-ignores"},
		{bmcsim.Supermicro, "bios-no-licence"}, {"", "no-redfish"}} {
		b := bmcsim.New(bmcsim.Config{Host: &bmcsim.IdleHost{}, User: "root", Password: "calvin", Serial: fmt.Sprint("SRV-", i+1),
			Vendor: server[0], Model: "R1-" + server[0], PXEOff: true})
		ts.Check(b.SetFaults(server[1:]...))
		unplug, err := b.Plug(context.Background(), netip.AddrFrom4([4]byte{127, 0, 9, byte(i + 1)}), 8443, 8623)
		ts.Check(err)
		ts.Defer(unplug)
	}
}
