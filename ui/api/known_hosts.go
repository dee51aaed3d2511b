package api

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

type knownHostsIn struct {
	Select string `query:"select" maxLength:"2000" doc:"Machine filter. Defaults to all installed machines"`
}

func (s *Server) knownHosts(_ context.Context, in *knownHostsIn) (*struct{ Body types.KnownHosts }, error) {
	machines, whyNone, err := s.matching(s.Picture(), in.Select)
	if err != nil {
		return nil, err
	}
	list := types.KnownHosts{Machines: []types.KnownHost{}, WhyNone: whyNone}
	for _, m := range machines {
		var src *loginSource
		s.cfg.Cluster.View(func(st *fleet.State) { src = loginSourceOf(st, m) })
		if src != nil {
			list.Machines = append(list.Machines, types.KnownHost{Name: m.Name, Hosts: src.hosts(m), Keys: src.hostKeys,
				KeysUnverified: src.keysAreUnverified(m)})
		}
	}
	slices.SortStableFunc(list.Machines, func(a, b types.KnownHost) int { return strings.Compare(a.Name, b.Name) })
	return &struct{ Body types.KnownHosts }{list}, nil
}

func (src *loginSource) keysAreUnverified(m *fleet.Machine) bool {
	return len(src.hostKeys) > 0 && m.Installed.Relayed == fleet.RelayedUp
}

// hosts are what ssh may call the system. The name in its own report is not among them, or it could claim another's.
func (src *loginSource) hosts(m *fleet.Machine) (hosts []string) {
	all := slices.DeleteFunc([]string{m.Name, m.Installed.Hostname}, fleet.LooksLikeAddress)
	all = append(all, view.CurrentAddress(m, src.task, src.dhcpStopped))
	if src.task != nil && src.task.Plan != nil {
		for _, addr := range planner.AddressesOf(src.task.Plan, nil, "").Static {
			all = append(all, addr.WithZone("").String())
		}
	} else {
		all = append(all, planner.StaticAddresses(src.spec.Network, m.ForPlanner())...)
	}
	for _, host := range all {
		host = strings.ToLower(host)
		if host == "" || host == m.Monitoring.LostAddress || strings.ContainsAny(host, " ,*?!") {
			continue
		}
		if src.port != 0 { // as ssh looks it up
			host = fmt.Sprintf("[%s]:%d", host, src.port)
		}
		if !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

func fingerprints(keys []string) (all []string) {
	for _, text := range keys {
		key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(text))
		if err == nil {
			all = append(all, key.Type()+" "+ssh.FingerprintSHA256(key))
		}
	}
	return all
}
