package types

// HostCell is one value of a machine's record, as an import leaves it.
type HostCell struct {
	Field   string `json:"field" doc:"Machine record field name, or label"`
	Label   string `json:"label,omitempty" doc:"Label key, if field is label"`
	Value   string `json:"value,omitempty" doc:"Field value. For bmc and bmc_password, only indicates that a value is set"`
	Changed bool   `json:"changed,omitempty"`
	Was     string `json:"was,omitempty" doc:"Previous value, if changed"`
}
