package types

// ReplaceRequest has a spare take over the role of a dead machine.
type ReplaceRequest struct {
	Spare    string `json:"spare" minLength:"1" maxLength:"256" doc:"ID, name, MAC or serial of the spare"`
	DryRun   bool   `json:"dry_run,omitempty" doc:"Preview the replacement without applying it"`
	PlanHash string `json:"plan_hash,omitempty" maxLength:"64" doc:"From the preview. Required unless dry_run is set"`
}

// Replacement describes a replacement, before or after it is applied.
type Replacement struct {
	Name      string   `json:"name" doc:"Name of the old machine, which the spare takes"`
	OldID     string   `json:"old_id"`
	SpareID   string   `json:"spare_id"`
	SpareName string   `json:"spare_name" doc:"Name of the spare before the replacement"`
	Changes   []string `json:"changes" doc:"Changes to the spare's record"`
	Settings  string   `json:"settings,omitempty" doc:"The preset, image or profile that a reinstall will use, if there is one"`
	Warnings  []string `json:"warnings"`
	PlanHash  string   `json:"plan_hash"`
}
