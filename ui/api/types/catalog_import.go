package types

// CatalogOrder is the body of POST /catalog/import.
type CatalogOrder struct {
	Entry     string `json:"entry" maxLength:"64" doc:"Catalog entry name"`
	Name      string `json:"name,omitempty" maxLength:"64" doc:"Image name. Defaults to the entry name"`
	OSType    string `json:"os_type,omitempty" maxLength:"64" doc:"Defaults to the catalog entry's OS type"`
	OSVersion string `json:"os_version,omitempty" maxLength:"64" doc:"Defaults to the catalog entry's OS version"`
	Build     string `json:"build,omitempty" maxLength:"64" doc:"Build to import. Defaults to the latest"`
	Digest    string `json:"digest,omitempty" maxLength:"64" doc:"Expected image digest, as returned by a previous import"`
	Replace   bool   `json:"replace,omitempty" doc:"Download the image and replace any existing image with the same name"`

	AllowUnencrypted bool `json:"allow_unencrypted,omitempty" doc:"Confirm that an image that encrypts the OS disk is replaced with one that does not"`
}

// CatalogImport is the outcome of an import from the catalogue.
type CatalogImport struct {
	Image   Image `json:"image"`
	Fetched bool  `json:"fetched" doc:"Whether the image was downloaded. False if the latest build was already imported"`
}
