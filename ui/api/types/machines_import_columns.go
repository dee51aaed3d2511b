package types

// HostColumn is a column of a host list, and what it is read as.
type HostColumn struct {
	Name    string `json:"name" doc:"Name of the column in the host list. To map the column to a field, use this name in the import's column parameter"`
	Field   string `json:"field,omitempty" doc:"Field that the column maps to, such as mac or label:rack. Omitted if the column is ignored"`
	Example string `json:"example,omitempty" doc:"Sample value. Omitted for BMC columns and possible passwords"`
	Secret  bool   `json:"secret,omitempty" doc:"Whether the column is treated as containing passwords, so that it can only be imported into the bmc_password field"`
}
