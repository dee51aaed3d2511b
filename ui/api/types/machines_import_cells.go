package types

// HostCell is one value of a machine's record, as an import leaves it.
type HostCell struct {
	Field   string `json:"field" doc:"Name of the machine record field that this value belongs to, or the word label if the value is a label"`
	Label   string `json:"label,omitempty" doc:"Label key, if this value is a machine label"`
	Value   string `json:"value,omitempty" doc:"Imported value. For the BMC address and password, the value is hidden and this only indicates that one is set"`
	Changed bool   `json:"changed,omitempty"`
	Was     string `json:"was,omitempty" doc:"Previous value, if changed"`
}
