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
	Notes    []string      `json:"notes,omitempty" doc:"What was left as it is"`
	Needs    []SiteNeed    `json:"needs,omitempty" doc:"What has to be imported or uploaded before the site can be applied"`
}

// SiteChange is what happens to one object.
type SiteChange struct {
	Kind     string            `json:"kind" enum:"policy,image,preset,profile,expectation,bmc_network,webhook,machine,pool,network"`
	Name     string            `json:"name,omitempty"`
	Action   string            `json:"action" enum:"add,change,remove"`
	Fields   []site.Difference `json:"fields,omitempty" doc:"Of an object that changes. Secrets, and texts that may hold them, are never shown"`
	Cautions []string          `json:"cautions,omitempty" doc:"How it weakens a safeguard, or ends an approval"`
}

// SiteWarning is a doubt about a part of the site.
type SiteWarning struct {
	Path string `json:"path" doc:"Such as machines[3]"`
	Text string `json:"text"`
}

// SiteNeed is an image or a profile's file that the cluster does not have.
type SiteNeed struct {
	Path    string        `json:"path" doc:"Such as images[0] or profiles[1].kernel"`
	File    string        `json:"file,omitempty" doc:"The file to upload, as the site names it"`
	Image   *ImageOrder   `json:"image,omitempty" doc:"For POST /images"`
	Catalog *CatalogOrder `json:"catalog,omitempty" doc:"For POST /catalog/import"`
}

// SiteRun is the answer to GET /site/run. It has no steps if no site has been applied.
type SiteRun struct {
	ID      string    `json:"id,omitempty" doc:"The run_id of its request"`
	By      string    `json:"by,omitempty"`
	Steps   int       `json:"steps"`
	Done    int       `json:"done" doc:"How many of the steps have been taken"`
	At      time.Time `json:"at,omitzero" doc:"Of its latest step"`
	Stopped bool      `json:"stopped,omitempty" doc:"Its node has given up. A node that is lost cannot say so"`
}
