package types

// HostColumn is a column of a host list, and what it is read as.
type HostColumn struct {
	Name    string `json:"name" doc:"As the parameter column takes it"`
	Field   string `json:"field,omitempty" doc:"Such as mac or label:rack; absent if the column is not read"`
	Example string `json:"example,omitempty" doc:"One of its values, unless that is about a BMC or may be a password"`
	Secret  bool   `json:"secret,omitempty" doc:"It can only be read as bmc_password"`
}
