package api

import (
	"cmp"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/hostlist"
)

func (s *Server) ansibleFacts(m *fleet.Machine) hostlist.AnsibleFacts {
	facts := hostlist.AnsibleFacts{Preset: m.Preset}
	if m.Membership != nil {
		facts.Pool = m.Membership.Pool
	}
	if a := m.Allocation(); a != nil {
		facts.Holder = a.Holder.Name
	}
	var src *loginSource
	s.cfg.Cluster.View(func(st *fleet.State) { src = loginSourceOf(st, m) })
	if src == nil {
		return facts
	}
	facts.Preset = cmp.Or(src.spec.Preset, m.Preset)
	if !src.sample && view.OwnLogin(src.config) == "" {
		facts.User = s.sshUsers.of(src)
		facts.Port = cmp.Or(src.port, 22)
		facts.HostKeys = src.hostKeys
	}
	return facts
}
