package fleet

import (
	"cmp"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// Preset is a named set of install settings.
type Preset struct {
	Name    string `json:"name" required:"false"`
	Default bool   `json:"default,omitempty"` // at most one is
	Settings
}

// String names the preset.
func (p Preset) String() string { return "preset " + p.Name }

func (p Preset) GoString() string { return p.String() }

type (
	// PutPreset adds or replaces a preset. The first one is the default until another is made so.
	// The result is a *Preset.
	PutPreset struct {
		Preset Preset
		// DefaultAsGiven makes it the default only if it says so.
		DefaultAsGiven bool `json:",omitempty"`
	}

	// DeletePreset deletes a preset. Tasks made from it keep their settings.
	DeletePreset struct{ Name string }
)

func (b PutPreset) apply(s *State, c Command) (any, error) {
	p, old := b.Preset, s.presets[b.Preset.Name]
	switch {
	case !plain.ValidName(p.Name):
		return nil, invalid("name", "invalid preset name %.70q: use up to 64 lowercase letters, digits, dots, dashes and underscores", p.Name)
	case old == nil && len(s.presets) >= maxPresets:
		return nil, refuse(Conflict, "the limit of %d presets has been reached; delete one first", maxPresets)
	}
	p.Settings = settingsAtLevel(p.Settings, s.level)
	if p.OnlyErases() {
		return nil, invalid("erase", "presets apply only to installs; to erase the other disks during an install, use erase_others")
	}
	if p.AllowUnencrypted {
		return nil, invalid("allow_unencrypted", "a preset cannot allow unencrypted installs on encrypted machines; confirm each install with --allow-unencrypted")
	}
	if p.SkipClear {
		return nil, invalid("skip_clear", "a preset cannot leave old data on encrypted disks; add --skip-clear to each install")
	}
	if err := p.Check(); err != nil {
		return nil, err
	}
	if err := p.Network.CheckChanges(cmp.Or(old, &Preset{}).Network); err != nil && s.level >= LevelDefaults {
		return nil, err
	}
	if !b.DefaultAsGiven || s.level < LevelConsent {
		p.Default = p.Default || len(s.presets) == 0 || old != nil && old.Default
	}
	if plain.JSON(old) == plain.JSON(p) {
		return old, nil
	}
	if former := s.DefaultPreset(); p.Default && former != nil && former != old {
		s.putPreset(&Preset{Name: former.Name, Settings: former.Settings})
	}
	s.putPreset(&p)
	s.record(c, audit.Record{}, audit.Fact{Kind: "preset.saved", Args: audit.Args{"preset": p.Name, "keys": len(p.SSHKeys), "default": p.Default, "changes": presetChanges(old, &p)}})
	return &p, nil
}

func (s *State) putPreset(p *Preset) {
	s.presets[p.Name] = p
	s.events = append(s.events, Event{Type: EventPreset, Name: p.Name, Preset: p})
}

// apply makes no other preset the default: its keys would get onto machines without anyone's choice.
func (b DeletePreset) apply(s *State, c Command) (any, error) {
	if s.presets[b.Name] == nil {
		return nil, refuse(NotFound, "preset %.70s not found", b.Name)
	}
	delete(s.presets, b.Name)
	s.events = append(s.events, Event{Type: EventPresetDeleted, Name: b.Name})
	s.record(c, audit.Record{}, audit.Fact{Kind: "preset.deleted", Args: audit.Args{"preset": b.Name}})
	return nil, nil
}

// DefaultPreset returns the default preset, or nil.
func (s *State) DefaultPreset() *Preset {
	for _, p := range s.presets {
		if p.Default {
			return p
		}
	}
	return nil
}

// Preset by name, or nil.
func (s *State) Preset(name string) *Preset { return s.presets[name] }

// Presets sorted by name.
func (s *State) Presets() []*Preset { return sorted(s.presets) }
