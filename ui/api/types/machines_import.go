package types

// HostImport is the answer to POST /machines/import, whose body is the file itself.
type HostImport struct {
	Adopts         bool         `json:"adopts,omitempty" doc:"Whether the machines are imported as already in use, which protects them and boots them from local disk"`
	Format         string       `json:"format"`
	DryRun         bool         `json:"dry_run"`
	Added          int          `json:"added"`
	Changed        int          `json:"changed"`
	Unchanged      int          `json:"unchanged"`
	Refused        int          `json:"refused"`
	Columns        []HostColumn `json:"columns,omitempty" doc:"Columns in the host list and the fields they map to"`
	UnknownColumns []string     `json:"unknown_columns,omitempty" doc:"Unrecognized columns, which are ignored unless the unknown_as_labels parameter is set"`
	Warnings       []string     `json:"warnings,omitempty"`
	Rows           []HostRow    `json:"rows"`

	DHCPDifferences []DHCPDifference `json:"dhcp_differences,omitempty" doc:"The old DHCP server's options that LPMOS will not send, or will send differently"`
}

// DHCPDifference is a DHCP option that changes in the same way for some hosts when LPMOS replaces their server.
type DHCPDifference struct {
	Option   string   `json:"option" doc:"DHCP option name, such as ntp-servers"`
	Code     int      `json:"code,omitempty" doc:"DHCP option number, if known"`
	Old      string   `json:"old" doc:"Value sent by the old server, or empty if none. Text in parentheses is a description, not a literal value"`
	New      string   `json:"new" doc:"Value sent by LPMOS in dhcp mode, or empty if none"`
	Hosts    int      `json:"hosts" doc:"Number of affected hosts"`
	Examples []string `json:"examples" doc:"Names of the first few affected hosts"`
	Fix      string   `json:"fix" doc:"Suggested fix"`
}

// HostRow is the outcome for one host of a list.
type HostRow struct {
	Line   int    `json:"line"`
	Column string `json:"column,omitempty" doc:"Column that caused the error"`
	Outcome
	Renames string     `json:"renames,omitempty" doc:"Previous name, if the import renames a machine matched by MAC or serial"`
	Cells   []HostCell `json:"cells,omitempty" doc:"Field values of the machine record. Only returned if the request set the cells parameter and the row was accepted"`

	Replaces []string `json:"replaces,omitempty" doc:"IP addresses that the machine loses because the import replaces them"`
	Cautions []string `json:"cautions,omitempty" doc:"The row's risky changes, which need the rename parameter. Without it, a row from NetBox's API is refused, and any other list fails with status 409"`
}
