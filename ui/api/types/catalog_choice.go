package types

// ImageQuestion is the body of POST /catalog/choose.
type ImageQuestion struct {
	Selection
	Name string `json:"name" maxLength:"200" doc:"Image name specified for the install"`

	Arrivals bool `json:"arrivals,omitempty" doc:"Choose an image even if no machine is selected yet"`
}

// ImageChoice is the image that an install should ask for.
type ImageChoice struct {
	Image string        `json:"image" doc:"Resolved image name. Same as the requested name unless the catalog has a better match"`
	Fetch *CatalogEntry `json:"fetch,omitempty" doc:"Catalog entry that must be imported first"`
}
