package types

// HostCell is one value of a machine's record, as an import leaves it.
type HostCell struct {
	Field   string `json:"field" doc:"A field of the record, or label"`
	Label   string `json:"label,omitempty" doc:"The key, if the field is label"`
	Value   string `json:"value,omitempty" doc:"For bmc and bmc_password, it only says that there is one"`
	Changed bool   `json:"changed,omitempty"`
	Was     string `json:"was,omitempty" doc:"The value that a change replaces"`
}
