package types

// Selection chooses machines by a filter or by a list.
type Selection struct {
	Select   string   `json:"select,omitempty" maxLength:"2000" doc:"Machine filter, such as role=worker state=discovered"`
	Machines []string `json:"machines,omitempty" doc:"Machine IDs, names, MACs or serials, or ranges such as node[01-04,09]"`
}

// MachineLookup is the body of POST /machines/lookup.
type MachineLookup struct {
	Words   []string `json:"words,omitempty" doc:"Machine IDs, ID prefixes, names, MACs or serials, or ranges such as node[01-04,09]"`
	Details bool     `json:"details,omitempty" doc:"Also return the machines, as GET /machines lists them"`
}

// MachineMatches is the response to a MachineLookup.
type MachineMatches struct {
	Words       []WordMatch `json:"words,omitempty" doc:"One result for each distinct word, in the order of the request"`
	Machines    []Machine   `json:"machines,omitempty" doc:"With details: each machine that was found, once, in the order of the words"`
	SharedNames []string    `json:"shared_names,omitempty" doc:"The names that several machines in the cluster have, in lowercase"`
	LabelKeys   []string    `json:"label_keys,omitempty" doc:"The label keys of all machines in the cluster, in lowercase"`
}

// WordMatch has either the machines that a word means, or a problem.
type WordMatch struct {
	Word     string         `json:"word"`
	Range    bool           `json:"range,omitempty" doc:"The word is a range, and not a machine's name or serial"`
	Machines []MatchedEntry `json:"machines,omitempty"`
	Problem  *Problem       `json:"problem,omitempty" doc:"Status 400 if the word is invalid, 404 if a machine is missing, or 409 if the word is ambiguous"`
}

// MatchedEntry is an ID with the name that users recognize.
type MatchedEntry struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}
