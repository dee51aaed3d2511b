//go:build linux

package labcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/lab/sim"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// applySites lets --sites decide the nodes and regions that the user has not given.
func applySites(cmd *cobra.Command, o *lab.Options) error {
	flags := cmd.Flags()
	if !flags.Changed("sites") {
		return nil
	}
	if o.Sites == 0 {
		return &cli.UsageError{Err: errors.New("--sites 0: specify 1 to 5 sites, or omit --sites to use one shared network")}
	}
	if !flags.Changed("nodes") {
		o.Nodes = o.Sites
	}
	if !flags.Changed("regions") {
		o.Regions = nil
	}
	return nil
}

func labCut(dir *string) *cobra.Command {
	cmd := labDo(dir, "cut NODE", "Disconnect a node or a site's WAN link until you run lpmos lab heal", (*lab.Client).CutNode)
	cmd.Long = "Disconnects a node from the other nodes and from the machines. Its dashboard stays reachable.\n\n" +
		"On a rack with --sites, only the WAN link is cut, so the node still reaches its machines and their\n" +
		"BMCs. On such a rack, you can specify the site name instead of the node name."
	return cmd
}

func labLimit(dir *string) *cobra.Command {
	return &cobra.Command{Use: "limit SITE RATE", Short: "Limit the bandwidth of a site's WAN link",
		Long: "Limits each direction of a site's WAN link, on a rack with --sites. RATE is a number with kbit, mbit\n" +
			"or gbit, or off. The limit persists across lpmos lab cut and lpmos lab heal.",
		Args:    cli.Exactly(2, "a site and a rate, for example dc2 2mbit"),
		Example: "  lpmos lab limit dc2 2mbit\n  lpmos lab limit dc2 off",
		RunE: func(cmd *cobra.Command, args []string) error {
			rate, err := lab.ParseRate(args[1])
			if err != nil {
				return &cli.UsageError{Err: err}
			}
			rack := lab.NewClient(*dir)
			state, err := rack.State(cmd.Context())
			if err != nil {
				return err
			}
			site, err := state.Site(args[0])
			if err != nil {
				return err
			}
			return rack.LimitWAN(cmd.Context(), site.Node, rate)
		}}
}

// printSites adds the table of sites to lab status, if the rack has any.
func printSites(w io.Writer, s lab.State) {
	if len(s.Sites) == 0 {
		return
	}
	_, _ = fmt.Fprintln(w)
	cli.Header(w, "SITE", "NODE", "BOOT NETWORK", "BMC NETWORK", "WAN ADDRESS", "WAN LINK", "VMS")
	for _, site := range s.Sites {
		link := "up"
		if site.Cut {
			link = "cut"
		}
		if site.Limit != 0 {
			link += ", limited to " + site.Limit.String()
		}
		var machines []string
		for _, m := range s.Machines {
			if m.Site == site.Number {
				machines = append(machines, m.Name)
			}
		}
		cli.Row(w, site.Name, site.Node, site.BootNetwork, site.BMCNetwork, site.WAN, link, strings.Join(machines, " "))
	}
}

// chooseSite puts the fleet at the named site, or at the first if the rack has sites.
func (p *fleetPlan) chooseSite(running lab.State, name string) error {
	if name == "" && len(running.Sites) == 0 {
		return nil
	}
	site, err := running.Site(cmp.Or(name, running.Nodes[0].Region))
	if err != nil {
		return fmt.Errorf("--site: %w", err)
	}
	if p.Kill == site.Node || p.Kill == site.Name {
		return fmt.Errorf("--kill-node: %s is the only node at %s, so the simulation could not finish; choose a different node", site.Node, site.Name)
	}
	p.Site = site
	return nil
}

// localNode is a node that serves the fleet.
func (p *fleetPlan) localNode(running lab.State) lab.NodeState {
	if p.Site.Number == 0 {
		return running.Nodes[0]
	}
	return running.Nodes[p.Site.Number-1]
}

// place numbers the fleet's machines. Each site has its own numbers, and so its own MACs, and one DHCP server.
func (p *fleetPlan) place(o *sim.Options) error {
	if p.Site.Number == 0 {
		o.First = sim.FirstUnused(o.Dir, 0, math.MaxInt)
		return nil
	}
	first := p.Site.Number.FirstMachine()
	end := first + lab.MachinesPerSite
	o.First = sim.FirstUnused(o.Dir, first, end-1)
	o.Servers = 1
	if o.First+o.Machines > end {
		return fmt.Errorf("site %s has room for only %d more machines; start a new rack", p.Site.Name, end-o.First)
	}
	return nil
}
