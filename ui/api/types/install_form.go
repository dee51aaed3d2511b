package types

import "github.com/lpmos/lpmos/consensus/fleet"

// InstallFormRequest is the body of POST /batches/form.
type InstallFormRequest struct {
	Selection
	Preset string     `json:"preset,omitempty" doc:"Preset name. If omitted, machines use their own settings, or else the default preset"`
	Start  *FormStart `json:"start,omitempty" doc:"Set when the form is opened, to get the start field"`
}

// FormStart says what an install continues. Without any field, the node looks at the machines' last tasks.
type FormStart struct {
	After   string          `json:"after,omitempty" doc:"ID of a finished batch whose settings to repeat"`
	Updates bool            `json:"updates,omitempty" doc:"Start a drifted machine from its preset, with its overrides"`
	Repair  *FormerSettings `json:"repair,omitempty" doc:"The repair_from field of the review of the tasks to replace"`
	Profile string          `json:"profile,omitempty" doc:"Installer that the user has already chosen"`
}

// InstallForm has the settings that an install applies unless its request changes them.
type InstallForm struct {
	Preset      string `json:"preset,omitempty" doc:"For the request of the install"`
	OwnSettings bool   `json:"own_settings,omitempty" doc:"For the request of the install. Set if a machine has saved settings or a preset in its record"`

	Settings  fleet.Settings  `json:"settings" doc:"The settings that are the same for all machines"`
	Differing []string        `json:"differing,omitempty" doc:"Names of the settings that differ between the machines"`
	Sources   []SettingSource `json:"sources,omitempty"`
	Fixed     []string        `json:"fixed,omitempty" doc:"Names of the settings that come from the machines' records, which no request can change"`

	SourcePreset string `json:"source_preset,omitempty" doc:"The preset that all machines have their settings from, if there is one"`
	OwnPreset    string `json:"own_preset,omitempty" doc:"The same, if the request names no preset"`

	Start    *fleet.Settings `json:"start,omitempty" doc:"What the form shows at first. Its differences from the settings field count as edits"`
	Corrects *CorrectedBatch `json:"corrects,omitempty" doc:"The batch whose work this install takes up. It should keep that batch's rollout settings"`
}

// SettingSource says where some settings come from.
type SettingSource struct {
	Text     string   `json:"text" doc:"Text to display after the word from, such as: preset web"`
	Settings []string `json:"settings"`
}
