package types

// UserData is user data as presets and tasks store it.
type UserData struct {
	UserData string `json:"user_data"`
}

// UserDataParts is user data as a list of plain texts.
type UserDataParts struct {
	Parts    []UserDataPart `json:"parts" maxItems:"999"`
	ReadOnly bool           `json:"read_only,omitempty" readOnly:"true" doc:"Whether the parts come from another tool's MIME message, so that combining them would change their meaning"`
}

// UserDataPart is one cloud-config, script or other file.
type UserDataPart struct {
	Name   string `json:"name,omitempty" doc:"Name of the part in messages. It is only stored if there are several parts"`
	Text   string `json:"text"`
	Preset string `json:"preset,omitempty" doc:"The preset that an install took the part from. Set it on all of a preset's parts, unchanged, or on none"`
}
