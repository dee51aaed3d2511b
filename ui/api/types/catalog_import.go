package types

// CatalogOrder is the body of POST /catalog/import.
type CatalogOrder struct {
	Entry     string `json:"entry" maxLength:"64" doc:"Its name in the catalogue"`
	Name      string `json:"name,omitempty" maxLength:"64" doc:"Of the image; that of the entry by default"`
	OSType    string `json:"os_type,omitempty" maxLength:"64" doc:"That of the entry by default"`
	OSVersion string `json:"os_version,omitempty" maxLength:"64" doc:"That of the entry by default"`
	Build     string `json:"build,omitempty" maxLength:"64" doc:"The newest by default"`
	Digest    string `json:"digest,omitempty" maxLength:"64" doc:"Expected digest of the image, as an earlier import gave it"`
	Replace   bool   `json:"replace,omitempty" doc:"Fetch it although there is an image of that name, and replace that"`
}

// CatalogImport is the outcome of an import from the catalogue.
type CatalogImport struct {
	Image   Image `json:"image"`
	Fetched bool  `json:"fetched" doc:"False if the image was there already, in its newest build"`
}
