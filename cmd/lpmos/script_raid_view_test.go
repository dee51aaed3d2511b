package main

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
)

// serveMirrors serves the BMCs of DB-1 to DB-3 from 127.0.9.1 on. DB-2 has a failed drive, and DB-3 is off.
func serveMirrors(ts *testscript.TestScript, _ bool, _ []string) {
	for i, vendor := range []string{bmcsim.HPE, bmcsim.Dell, bmcsim.Lenovo} {
		host := &bmcsim.IdleHost{}
		if i < 2 {
			ts.Check(host.PowerOn(false))
		}
		drives := []bmcsim.Drive{{Serial: "S0", Bytes: 960e9}, {Serial: "S1", Bytes: 960e9, Failed: i == 1}, {Serial: "S2", Bytes: 4e12, HDD: true}}
		b := bmcsim.New(bmcsim.Config{Host: host, User: "root", Password: "calvin", Serial: fmt.Sprint("DB-", i+1), Vendor: vendor,
			RAID: &bmcsim.RAID{Drives: drives, Volumes: []bmcsim.Volume{{Level: "1", Bays: []int{0, 1}}}}})
		unplug, err := b.Plug(context.Background(), netip.AddrFrom4([4]byte{127, 0, 9, byte(i + 1)}), 8443, 8623)
		ts.Check(err)
		ts.Defer(unplug)
	}
}
