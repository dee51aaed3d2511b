package api

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/hostlist"
)

type exportHostsIn struct {
	Format string `query:"format" enum:"csv,yaml,json,dnsmasq,isc,kea,hosts,zone,ptr,ansible,ansible-yaml,hardware" default:"csv" doc:"Export format. ptr has the records for reverse DNS zones; ansible is dynamic inventory JSON; ansible-yaml is an inventory file; hardware is a CSV file of hardware and state, which cannot be imported"`
	Select string `query:"select" maxLength:"2000" doc:"Machine filter. Defaults to all machines"`

	Machines []string `query:"machines" maxItems:"1000" doc:"IDs or names of the machines to export, instead of a filter"`
	Domain   string   `query:"domain" maxLength:"253" doc:"DNS domain for the hosts, zone and ptr formats"`
}

type exportHostsOut struct {
	ContentType string `header:"Content-Type"`
	Disposition string `header:"Content-Disposition"`
	Body        []byte
}

func (s *Server) exportHosts(ctx context.Context, in *exportHostsIn) (*exportHostsOut, error) {
	selection := types.Selection{Select: in.Select, Machines: in.Machines}
	if len(in.Machines) == 0 {
		selection.Select = cmp.Or(in.Select, "*")
	}
	machines, err := s.selected(selection)
	if err != nil {
		return nil, err
	}
	var p *view.Picture
	s.cfg.Cluster.View(func(st *fleet.State) { p = view.PictureOfMachines(st, machines) })
	present := s.Presenter()
	if in.Format == "hardware" {
		views := make([]types.Machine, len(machines))
		for i, m := range machines {
			views[i] = present.Machine(m, p.Task(m.TaskID))
		}
		return &exportHostsOut{"text/csv; charset=utf-8", `attachment; filename="hardware.csv"`, shared.HardwareCSV(views)}, nil
	}
	isAdmin := auth.Admin.Met(auth.CallerOf(ctx))
	hosts := make([]hostlist.Host, len(machines))
	for i, m := range machines {
		t := p.Task(m.TaskID)
		phase, _ := present.Phase(m, t)
		hosts[i] = hostlist.Host{Name: m.Name, MACs: cardFirst(m.IDs.MACs, m.AddressCard()), Serial: m.IDs.Serial,
			DNS: m.DNS, Labels: m.Labels, ID: m.ID, State: string(phase), Reachable: present.Address(m, t),
			DHCP: presentOptions(m), OtherAddresses: m.FurtherAddresses()}
		for _, f := range fleet.RecordFields {
			if isAdmin || !f.OfBMC {
				f.Set(&hosts[i], f.Get(m))
			}
		}
		hosts[i].BondMACs = fleet.JoinBonds(m.Bonds())
		if in.Format == "zone" || in.Format == "ptr" {
			hosts[i].IPv6 = present.IPv6Address(m, t)
		}
		if in.Format == "ansible" || in.Format == "ansible-yaml" {
			hosts[i].Ansible = s.ansibleFacts(m)
			hosts[i].Ansible.Booted = view.Booted(m, t, phase)
		}
	}
	file, err := hostlist.Write(in.Format, hosts, in.Domain)
	if err != nil {
		return nil, types.NewProblem(http.StatusBadRequest, err.Error())
	}
	return &exportHostsOut{file.ContentType, `attachment; filename="` + file.Name + `"`, file.Data}, nil
}

// cardFirst moves a MAC to the front, where a list has the card with the address.
func cardFirst(macs []string, card string) []string {
	if i := slices.Index(macs, card); i > 0 {
		return slices.Concat([]string{card}, macs[:i], macs[i+1:])
	}
	return macs
}
