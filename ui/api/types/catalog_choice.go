package types

// ImageQuestion is the body of POST /catalog/choose.
type ImageQuestion struct {
	Selection
	Name string `json:"name" maxLength:"200" doc:"As it was given to an install"`
}

// ImageChoice is the image that an install should ask for.
type ImageChoice struct {
	Image string        `json:"image" doc:"The name that was given, unless the catalogue has a better one"`
	Fetch *CatalogEntry `json:"fetch,omitempty" doc:"What has to be imported first"`
}
