//go:build linux

package labcmd

import (
	"context"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/lab/sim"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

const factoryMachines = 12

// makeFactoryFresh gives the fleet vendors' BMCs in their factory state, and announces their delivery list.
func (p *fleetPlan) makeFactoryFresh(o *sim.Options, bmcs *lab.BMCs) {
	o.AddBMC = func(ctx context.Context, number int, name, mac string, config bmcsim.Config) error {
		return bmcs.Add(ctx, number, name, mac, lab.FactoryFresh(number, p.SlowBIOS, config))
	}
	o.Ready = func() {
		path, err := bmcs.WriteDeliveryList(p.Dir)
		if err != nil {
			o.Say("failed to write the delivery list: %v", err)
			return
		}
		o.Say("%s", sim.PoweredOffLine)
		for _, network := range p.Site.Number.BMCNetworksOf(o.First, p.Machines) {
			o.Say("find them with: lpmos bmc discover %s --passwords %s --new-password-file FILE", network, cli.ShellQuoted(path))
		}
	}
}
