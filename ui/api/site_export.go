package api

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/site"
)

func (s *Server) exportSite(context.Context, *nothing) (*exportHostsOut, error) {
	var st *fleet.State
	s.cfg.Cluster.View(func(now *fleet.State) { st = now.Clone() })
	machines := st.Machines()
	slices.SortStableFunc(machines, func(a, b *fleet.Machine) int { return shared.CompareNames(a.OwnName(), b.OwnName()) })
	file := site.Write(&site.Site{
		Policy:       withoutDefaults(sitePolicy(st)),
		Images:       exported(st.Images(), s.siteImage),
		Presets:      exported(st.Presets(), sitePreset),
		Profiles:     exported(st.MadeProfiles(), siteProfile),
		Expectations: exported(st.Expectations(), siteExpectation),
		Networks:     siteNetworks(st),
		BMCNetworks:  exported(st.BMCNetworks(), siteBMCNetwork),
		Webhooks:     exported(st.Webhooks(), s.siteWebhook),
		Machines:     exported(machines, siteMachine),
		Pools:        sitePools(st),
	})
	return &exportHostsOut{"application/yaml", `attachment; filename="site.yaml"`, file}, nil
}

// exported is never nil: an export says that there are none, so that they can be pruned.
func exported[Stored, Listed any](stored []*Stored, convert func(*Stored) *Listed) []Listed {
	list := make([]Listed, len(stored))
	for i, one := range stored {
		list[i] = *convert(one)
	}
	return list
}

// secretFile is the reference that an export has for a secret, or nil if there is none. The value only
// serves to compare, and is never written.
func secretFile(kind siteKind, name, value string) *site.Reference {
	if value == "" {
		return nil
	}
	name = strings.NewReplacer("/", "_", ":", "-").Replace(name)
	return &site.Reference{File: path.Join(site.SecretsFolder, kind.key, name), Value: value}
}
