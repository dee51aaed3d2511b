package types

import (
	"time"

	"github.com/lpmos/lpmos/ui/site"
)

// SiteReport is the answer to POST /site/apply.
type SiteReport struct {
	DryRun   bool          `json:"dry_run"`
	Changes  []SiteChange  `json:"changes"`
	Drifted  []SiteDrift   `json:"drifted" doc:"The machines whose installed settings differ from their presets"`
	Warnings []SiteWarning `json:"warnings,omitempty"`
	Notes    []string      `json:"notes,omitempty" doc:"Notes about items that were left unchanged"`
	Needs    []SiteNeed    `json:"needs,omitempty" doc:"Items that must be imported or uploaded before the configuration can be applied"`

	RisksHash string `json:"risks_hash,omitempty" doc:"Identifies the cautions of the changes, if there are any. Send it back to allow exactly these"`

	MissingSecrets []SiteWarning `json:"missing_secrets,omitempty" doc:"New secrets that a dry run did not get. Applying the configuration requires them"`
}

// SiteChange is what happens to one object.
type SiteChange struct {
	Kind     string            `json:"kind" enum:"policy,image,preset,profile,expectation,bmc_network,webhook,machine,pool,network"`
	Name     string            `json:"name,omitempty"`
	Action   string            `json:"action" enum:"add,change,remove"`
	Fields   []site.Difference `json:"fields,omitempty" doc:"Changed fields. Secrets and text that may contain secrets are never shown"`
	Cautions []string          `json:"cautions,omitempty" doc:"Warnings that the change weakens a safeguard or invalidates an approval"`
}

// SiteWarning is a doubt about a part of the site.
type SiteWarning struct {
	Path string `json:"path" doc:"Path in the site configuration, such as machines[3]"`
	Text string `json:"text"`
}

// SiteNeed is an image or a profile's file that the cluster does not have.
type SiteNeed struct {
	Path    string        `json:"path" doc:"Path in the site configuration, such as images[0] or profiles[1].kernel"`
	File    string        `json:"file,omitempty" doc:"File to upload, as specified in the site configuration"`
	Image   *ImageOrder   `json:"image,omitempty" doc:"Request body to send to POST /images to import the missing image"`
	Catalog *CatalogOrder `json:"catalog,omitempty" doc:"Request body to send to POST /catalog/import to import the missing image"`
}

// SiteRun is the answer to GET /site/run. It has no steps if no site has been applied.
type SiteRun struct {
	ID      string    `json:"id,omitempty" doc:"ID of this run, as sent in the run_id parameter of POST /site/apply"`
	By      string    `json:"by,omitempty"`
	Steps   int       `json:"steps"`
	Done    int       `json:"done" doc:"Number of completed steps"`
	At      time.Time `json:"at,omitzero" doc:"Time of the most recent step"`
	Stopped bool      `json:"stopped,omitempty" doc:"Whether the node aborted the run. Not set if the node itself went down"`
}
