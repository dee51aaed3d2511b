package types

import "github.com/lpmos/lpmos/consensus/fleet"

// CatalogEntry is a system that can be imported by name.
type CatalogEntry struct {
	Name      string         `json:"name" doc:"Entry name, also used as the name of the imported image"`
	System    string         `json:"system" doc:"OS name shared by all architectures"`
	Title     string         `json:"title"`
	OSType    string         `json:"os_type"`
	OSVersion string         `json:"os_version,omitempty"`
	Arch      string         `json:"arch" doc:"CPU architecture as a GOARCH value, such as amd64"`
	Variant   string         `json:"variant,omitempty" doc:"Upstream image variant"`
	Note      string         `json:"note,omitempty"`
	Metal     []string       `json:"metal,omitempty" doc:"The packages that lpmos image prepare --for-metal adds"`
	Host      string         `json:"host" doc:"Server queried for the latest build"`
	Check     string         `json:"check" doc:"Short description of how builds are verified"`
	Images    []CatalogImage `json:"images,omitempty" doc:"Images imported from this entry"`
	Newest    string         `json:"newest,omitempty" doc:"Latest build. Only present after an update check"`
	Problem   string         `json:"problem,omitempty" doc:"Why the update check failed"`

	ErrorInfo // of Problem
}

// CatalogImage is an image that was imported from the catalogue.
type CatalogImage struct {
	Name     string `json:"name"`
	Build    string `json:"build"`
	Outdated bool   `json:"outdated,omitempty" doc:"Whether the update check found a newer build"`
}

// CatalogList is the catalogue, in the order of its file.
type CatalogList struct {
	Entries []CatalogEntry `json:"entries"`
}

// CatalogCheck is the body of POST /catalog/check.
type CatalogCheck struct {
	Names []string `json:"names,omitempty" maxItems:"100" doc:"Catalog entries to check. Defaults to entries that have an imported image"`
}

// Means reports whether a name stands for this entry, or for it and its other architectures.
func (e CatalogEntry) Means(name string) bool {
	return name == e.Name || name == e.System || name == fleet.ImageName(e.OSType, e.OSVersion)
}
