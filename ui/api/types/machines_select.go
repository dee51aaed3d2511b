package types

// Selection chooses machines by a filter or by a list.
type Selection struct {
	Select   string   `json:"select,omitempty" maxLength:"2000" doc:"Machine filter, such as role=worker state=discovered"`
	Machines []string `json:"machines,omitempty" doc:"Machine IDs, names, MACs or serials, or ranges such as node[01-04,09]"`
}
