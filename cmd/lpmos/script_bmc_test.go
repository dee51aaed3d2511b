package main

import (
	"context"
	"fmt"
	"net"
	"net/netip"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
)

// bmcKey finds a script's BMC among the values of its environment.
type bmcKey struct{}

func newScriptBMC() *bmcsim.BMC {
	return bmcsim.New(bmcsim.Config{Host: &bmcsim.IdleHost{}, User: "root", Password: "calvin", Model: "Simulated Server"})
}

// bmcCommand is the BMC of a machine that is off.
//
//	bmc start            serve Redfish at 127.0.0.1:8443
//	bmc faults NAME…     replace its faults
//	bmc rack             serve two others: Redfish at 127.0.9.1:8443, and only IPMI at 127.0.9.2:8623
//	bmc factory          serve two with factory settings, at 127.0.9.1:8443 and 127.0.9.2:8443
func bmcCommand(ts *testscript.TestScript, _ bool, args []string) {
	if args[0] == "factory" {
		serveFactoryBMCs(ts)
		return
	}
	if args[0] == "rack" {
		serveRackOfBMCs(ts)
		return
	}
	b := ts.Value(bmcKey{}).(*bmcsim.BMC)
	if args[0] == "faults" {
		ts.Check(b.SetFaults(args[1:]...))
		return
	}
	listener, err := net.Listen("tcp", "127.0.0.1:8443")
	ts.Check(err)
	ctx, stop := context.WithCancel(context.Background())
	ts.Defer(stop)
	go b.ServeRedfish(ctx, listener)
}

func serveRackOfBMCs(ts *testscript.TestScript) {
	for i, faults := range [][]string{nil, {"no-redfish"}} {
		b := bmcsim.New(bmcsim.Config{Host: &bmcsim.IdleHost{}, User: "root", Password: "calvin", Serial: fmt.Sprint("RACK-", i+1)})
		ts.Check(b.SetFaults(faults...))
		unplug, err := b.Plug(context.Background(), netip.AddrFrom4([4]byte{127, 0, 9, byte(i + 1)}), 8443, 8623)
		ts.Check(err)
		ts.Defer(unplug)
	}
}

func serveFactoryBMCs(ts *testscript.TestScript) {
	for i, vendor := range []string{bmcsim.Dell, bmcsim.HPE} {
		b := bmcsim.New(bmcsim.Config{Host: &bmcsim.IdleHost{}, User: "root", Password: fmt.Sprint("secret-", i+1), Serial: fmt.Sprint("RACK-", i+1),
			Vendor: vendor, MustChangePassword: i == 0, IPMIOff: true})
		unplug, err := b.Plug(context.Background(), netip.AddrFrom4([4]byte{127, 0, 9, byte(i + 1)}), 8443, 8623)
		ts.Check(err)
		ts.Defer(unplug)
	}
}
