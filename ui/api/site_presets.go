package api

import (
	"cmp"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/cloudinit"
	"github.com/lpmos/lpmos/ui/site"
)

func sitePreset(p *fleet.Preset) *site.Preset {
	if p == nil {
		return nil
	}
	return &site.Preset{Name: p.Name, Default: p.Default, Settings: p.Settings}
}

func (p *sitePlan) putPresets() {
	defaultName := ""
	for i, want := range p.want.Presets {
		path := site.Item(presetKind.key, i)
		if want.Default && defaultName != "" {
			p.refuse(path+".default", "preset %s is already the default; only one default is allowed", clip(defaultName))
		}
		if want.Default {
			defaultName = want.Name
		}
		p.putPreset(path, want)
	}
	// Warnings depend on the default preset's keys, so they come last.
	for i, want := range p.want.Presets {
		path, was, is := site.Item(presetKind.key, i), sitePreset(p.before.Preset(want.Name)), sitePreset(p.trial.state.Preset(want.Name))
		if is == nil || was != nil && len(site.Compare(was, is)) == 0 {
			continue
		}
		lacksText := p.lacksSecret(path+".user_data_from") || p.lacksSecret(path+".network_config_from")
		if !p.isPretended(is.Image) && !lacksText {
			mistakes := len(p.mistakes)
			warnings, err := p.server.presetWarnings(is.Settings)
			p.failed(path, err)
			p.withholdMistakes(path+".network_config", want.NetworkConfigFrom, mistakes)
			p.warn(path, withholdWarnings(want, warnings)...)
		}
		noteChange(p, presetKind, path, want.Name, was, is, append(p.losesEncryption(was, is), p.takesDefault(is)...)...)
	}
}

// losesEncryption is the weakening that depends on the images, which site.Weakenings does not see. was may be nil.
// An image that is replaced under its name has a caution of its own.
func (p rehearsal) losesEncryption(was, is *site.Preset) []string {
	switch {
	case was == nil || was.Image == is.Image || !encrypts(p.before, was.Image) || encrypts(p.trial.state, is.Image):
		return nil
	case p.isPretended(is.Image):
		return []string{"installs are no longer encrypted, unless image " + is.Image + " was prepared with --encrypt"}
	}
	return []string{"installs are no longer encrypted"}
}

// takesDefault names the former default preset, which changes even if the site does not have it.
func (p *sitePlan) takesDefault(is *site.Preset) []string {
	former := p.before.DefaultPreset()
	if !is.Default || former == nil || former.Name == is.Name {
		return nil
	}
	cautions := []string{"replaces " + former.Name + " as the default preset: installs without SSH keys will use the keys from " + is.Name}
	was := sitePreset(former)
	for _, effect := range append(site.Weakenings(was, is), p.losesEncryption(was, is)...) {
		cautions = append(cautions, "when no preset is specified, "+effect)
	}
	return cautions
}

func (p *sitePlan) putPreset(path string, want site.Preset) {
	old := p.trial.state.Preset(want.Name)
	declared := want
	want.UserData, want.UserDataFrom = p.userDataOf(path+".user_data_from", want, cmp.Or(old, &fleet.Preset{}).UserData), nil
	want.NetworkConfig = p.textOf(path, "network_config", want.NetworkConfig, want.NetworkConfigFrom,
		cmp.Or(old, &fleet.Preset{}).NetworkConfig, placeholderNetwork)
	want.NetworkConfigFrom = nil
	want.Settings = want.WithTidyDisks()
	if old != nil && len(site.Compare(sitePreset(old), &want)) == 0 {
		return
	}
	mistakes := len(p.mistakes)
	set, err := p.server.checkSettings(want.Settings)
	if !p.failed(path, err) {
		p.failed(path, p.propose(fleet.PutPreset{Preset: fleet.Preset{Name: want.Name, Default: want.Default, Settings: set}, DefaultAsGiven: true}))
	}
	if len(p.mistakes) > mistakes {
		_, err := cloudinit.CheckUserData(set.UserData) // for its part, which a mistake does not record
		p.withholdMistakes(path+".user_data", userDataSource(declared, cloudinit.PartOf(err)), mistakes)
		p.withholdMistakes(path+".network_config", declared.NetworkConfigFrom, mistakes)
	}
	if want.Source() != "" {
		p.failed(path, p.server.resolveSource(&want.Settings))
	}
}

func (p *sitePlan) prunePresets() {
	others := unlisted(p.before.Presets(), func(one *fleet.Preset) string { return one.Name }, p.want.Presets, func(one site.Preset) string { return one.Name })
	p.pruneKind(presetKind, p.want.Presets != nil, others, func(i int) removal {
		return removal{inUse: p.useOfPreset(others[i]), remove: p.proposing(fleet.DeletePreset{Name: others[i]})}
	})
}

// changesPreset says how the settings that a machine's new record leads to are weaker than its former ones.
func (p rehearsal) changesPreset(old, m *fleet.Machine) (cautions []string) {
	if old.Preset == m.Preset || old.Preset == "" && old.Installed == nil {
		return nil
	}
	was, is := site.Preset{Settings: p.before.ReinstallSettings(old)}, site.Preset{Settings: p.trial.state.ReinstallSettings(m)}
	for _, effect := range append(site.Weakenings(&was, &is), p.losesEncryption(&was, &is)...) {
		cautions = append(cautions, "because its preset changes, "+effect)
	}
	return cautions
}
