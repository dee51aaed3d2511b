package types

// HostImport is the answer to POST /machines/import, whose body is the file itself.
type HostImport struct {
	Adopts         bool         `json:"adopts,omitempty" doc:"The machines are adopted, as was asked"`
	Format         string       `json:"format"`
	DryRun         bool         `json:"dry_run"`
	Added          int          `json:"added"`
	Changed        int          `json:"changed"`
	Unchanged      int          `json:"unchanged"`
	Refused        int          `json:"refused"`
	Columns        []HostColumn `json:"columns,omitempty" doc:"The list's columns, and what each was read as"`
	UnknownColumns []string     `json:"unknown_columns,omitempty" doc:"Ignored, unless unknown_as_labels is set"`
	Warnings       []string     `json:"warnings,omitempty"`
	Rows           []HostRow    `json:"rows"`

	DHCPDifferences []DHCPDifference `json:"dhcp_differences,omitempty" doc:"The old DHCP server's options that LPMOS will not send, or will send differently"`
}

// DHCPDifference is a DHCP option that changes in the same way for some hosts when LPMOS replaces their server.
type DHCPDifference struct {
	Option   string   `json:"option" doc:"Its usual name, such as ntp-servers"`
	Code     int      `json:"code,omitempty" doc:"Its number, if that is known"`
	Old      string   `json:"old" doc:"What the old server sends; empty for nothing. Text in parentheses describes a value"`
	New      string   `json:"new" doc:"What LPMOS sends in mode dhcp; empty for nothing"`
	Hosts    int      `json:"hosts" doc:"How many hosts are affected"`
	Examples []string `json:"examples" doc:"The names of the first few"`
	Fix      string   `json:"fix" doc:"What to do about it"`
}

// HostRow is the outcome for one host of a list.
type HostRow struct {
	Line   int    `json:"line"`
	Column string `json:"column,omitempty" doc:"The column at fault"`
	Outcome
	Renames string     `json:"renames,omitempty" doc:"The former name of a machine that was found by its MAC or serial and gets another"`
	Cells   []HostCell `json:"cells,omitempty" doc:"With the parameter cells: the values of its record, unless it is refused"`
}
