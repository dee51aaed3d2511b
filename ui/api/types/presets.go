package types

import "github.com/lpmos/lpmos/consensus/fleet"

// Preset is a preset as the API has it. A request may carry the warnings of an earlier answer.
type Preset struct {
	fleet.Preset
	Warnings []string `json:"warnings,omitempty" readOnly:"true" doc:"Parts of the user data and network configuration that the installed OS may ignore, and why a first preset is not the default. Only returned in a PUT response"`

	Problem string `json:"problem,omitempty" readOnly:"true" doc:"Why every install with the preset would be refused. Only returned in a list"`

	Version string `json:"version,omitempty" readOnly:"true" doc:"Send it in If-Match to detect a concurrent change. Only returned to operators"`
}

// PresetList is the answer to GET /presets.
type PresetList struct {
	Presets []Preset `json:"presets"`
}
