package types

import "github.com/lpmos/lpmos/ui/site"

// SiteDrift is a machine whose system was installed with other settings than its preset has now.
type SiteDrift struct {
	Machine string            `json:"machine"`
	Preset  string            `json:"preset"`
	Fields  []site.Difference `json:"fields" doc:"From what is installed to what the preset says"`
	Command string            `json:"command" doc:"What would reinstall it"`
}
