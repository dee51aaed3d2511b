package types

import "github.com/lpmos/lpmos/ui/site"

// SiteDrift is a machine whose system was installed with other settings than its preset has now.
type SiteDrift struct {
	Machine   string            `json:"machine"`
	Preset    string            `json:"preset"`
	Fields    []site.Difference `json:"fields" doc:"Settings that differ. In each entry, the from field is the installed value and the to field is the preset's value"`
	Command   string            `json:"command" doc:"Command to reinstall the machine"`
	Overrides []string          `json:"overrides,omitempty" doc:"Settings that were given on purpose at the install. They are not drift, but the command replaces them too"`
}
