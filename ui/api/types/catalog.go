package types

import "github.com/lpmos/lpmos/consensus/fleet"

// CatalogEntry is a system that can be imported by name.
type CatalogEntry struct {
	Name      string         `json:"name" doc:"Also the name that its image gets"`
	System    string         `json:"system" doc:"The name that it shares with its other architectures"`
	Title     string         `json:"title"`
	OSType    string         `json:"os_type"`
	OSVersion string         `json:"os_version,omitempty"`
	Arch      string         `json:"arch" doc:"A GOARCH value"`
	Variant   string         `json:"variant,omitempty" doc:"Which of the publisher's images it is"`
	Note      string         `json:"note,omitempty"`
	Metal     []string       `json:"metal,omitempty" doc:"The packages that lpmos image prepare --for-metal adds"`
	Host      string         `json:"host" doc:"The server that is asked for the newest build"`
	Check     string         `json:"check" doc:"How a build is verified, in a few words"`
	Images    []CatalogImage `json:"images,omitempty" doc:"Those that were imported from it"`
	Newest    string         `json:"newest,omitempty" doc:"The newest build; only after a check"`
	Problem   string         `json:"problem,omitempty" doc:"Why a check did not find the newest build"`
}

// CatalogImage is an image that was imported from the catalogue.
type CatalogImage struct {
	Name     string `json:"name"`
	Build    string `json:"build"`
	Outdated bool   `json:"outdated,omitempty" doc:"A check has found a newer build"`
}

// CatalogList is the catalogue, in the order of its file.
type CatalogList struct {
	Entries []CatalogEntry `json:"entries"`
}

// CatalogCheck is the body of POST /catalog/check.
type CatalogCheck struct {
	Names []string `json:"names,omitempty" maxItems:"100" doc:"By default, the entries from which an image was imported"`
}

// Means reports whether a name stands for this entry, or for it and its other architectures.
func (e CatalogEntry) Means(name string) bool {
	return name == e.Name || name == e.System || name == fleet.ImageName(e.OSType, e.OSVersion)
}
