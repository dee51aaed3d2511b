package api

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/textfile"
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
		Presets:      exported(st.Presets(), exportedPreset),
		Profiles:     exported(st.MadeProfiles(), exportedProfile),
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

// exportedPreset refers to the texts that viewers may not read, because an export gets committed.
func exportedPreset(stored *fleet.Preset) *site.Preset {
	p := sitePreset(stored)
	p.UserDataFrom = moveToSecretFile(&p.UserData, presetKind.key, p.Name+".user-data")
	p.NetworkConfigFrom = moveToSecretFile(&p.NetworkConfig, presetKind.key, p.Name+".network-config")
	return p
}

// exportedProfile does the same. The profile's own folder is left to its answer files, which may have any name.
func exportedProfile(stored *fleet.Profile) *site.Profile {
	p := siteProfile(stored)
	p.ArgsFrom = moveToSecretFile(&p.Args, "args", p.Name)
	p.ScriptFrom = moveToSecretFile(&p.Script, "scripts", p.Name+".ipxe")
	for i := range p.Answers {
		a := &p.Answers[i]
		a.TextFrom = moveToSecretFile(&a.Text, profileKind.key, p.Name, a.Name)
	}
	return p
}

// moveToSecretFile clears a text and returns its reference. A blank text stays, because apply refuses a blank file.
func moveToSecretFile(text *string, name ...string) *site.Reference {
	if strings.TrimSpace(textfile.Clean(*text)) == "" {
		return nil
	}
	*text = ""
	return &site.Reference{File: path.Join(site.SecretsFolder, path.Join(name...))}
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
