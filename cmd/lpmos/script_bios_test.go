package main

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
)

// serveBIOSRack serves the BMCs of SRV-1 to SRV-6, with PXE off, from 127.0.9.1 on. SRV-7, at 127.0.9.9, is a Dell
// that has PXE pending without a job, and whose jobs hang.
func serveBIOSRack(ts *testscript.TestScript, _ bool, _ []string) {
	for i, server := range [][]string{{bmcsim.Dell}, {bmcsim.Dell}, {bmcsim.HPE}, {bmcsim.HPE, "bios-ignores", "old-firmware"},
		{bmcsim.Supermicro, "bios-no-licence"}, {"", "no-redfish"}, {bmcsim.Dell, "bios-job-hangs"}} {
		b := bmcsim.New(bmcsim.Config{Host: &bmcsim.IdleHost{}, User: "root", Password: "calvin", Serial: fmt.Sprint("SRV-", i+1),
			Vendor: server[0], Model: "R1-" + server[0], PXEOff: true, PXEPending: i == 6})
		ts.Check(b.SetFaults(server[1:]...))
		host := []byte{1, 2, 3, 4, 5, 6, 9}[i]
		unplug, err := b.Plug(context.Background(), netip.AddrFrom4([4]byte{127, 0, 9, host}), 8443, 8623)
		ts.Check(err)
		ts.Defer(unplug)
	}
}
