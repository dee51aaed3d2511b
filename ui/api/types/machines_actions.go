package types

// MachinesAction is the body of POST /machines/actions.
type MachinesAction struct {
	Selection
	CancelRequest
	Action  string         `json:"action" enum:"cancel,retry,scan,edit,protect,unprotect,boot,forget,power_on,power_off,power_cycle,confirm_bmc,trust_certificates,create_bmc_account,boot_every_time,end_every_boot,boot_for_check,add_to_pool"`
	Record  *MachineRecord `json:"record,omitempty" doc:"For the edit action: the machine record fields to change. The address, address6 and label values can be address patterns, such as 10.0.7.{11..50}/24"`
	Profile string         `json:"profile,omitempty" doc:"For the boot and boot_every_time actions: the boot profile to use. The profile must not erase disks"`
	Restart bool           `json:"restart,omitempty" doc:"For the retry, scan, boot and boot_for_check actions: reboot machines that are running an OS"`
	Hard    bool           `json:"hard,omitempty" doc:"For the power_off and power_cycle actions: skip the graceful shutdown"`
	Netboot bool           `json:"netboot,omitempty" doc:"For the power_on and power_cycle actions: boot from the network once"`

	Selected bool `json:"selected,omitempty" doc:"The listed machines came from a filter or a multiple selection, so treat them as if they had matched select"`

	BMCs map[string]string `json:"bmcs,omitempty" doc:"For the confirm_bmc and create_bmc_account actions: the BMC address that each machine reported and you verified, by machine ID"`

	Assignment string `json:"assignment,omitempty" maxLength:"64" doc:"For the edit action with address patterns: copy it from the response to a dry run to apply exactly that assignment, or nothing. Required to replace existing addresses"`

	EnableIPMI bool `json:"enable_ipmi,omitempty" doc:"For the create_bmc_account action: enable IPMI over LAN if it is disabled"`

	Certificates map[string]CertificateChange `json:"certificates,omitempty" doc:"For the trust_certificates action: the BMC certificates to trust, by machine ID. Copy them from the response to a dry run"`

	DryRun        bool              `json:"dry_run,omitempty" doc:"Preview the effect on each machine without making changes. Required for add_to_pool"`
	Shown         map[string]Effect `json:"shown,omitempty" doc:"Power changes and erases to allow, by machine ID. Copy each machine's effect field from the response to a dry run. No others are performed"`
	Shutdowns     *int              `json:"shutdowns,omitempty" minimum:"0" doc:"Number of machines to shut down, sent as confirmation. Copy it from the response to a dry run. Optional unless the policy requires it"`
	CancelInstall bool              `json:"cancel_install,omitempty" doc:"For the power_on and power_cycle actions: cancel approved installs instead of starting them"`
}

// Outcomes has one outcome per selected machine.
type Outcomes struct {
	Machines  []Outcome `json:"machines"`
	Shutdowns int       `json:"shutdowns,omitempty" doc:"Number of machines that the action shuts down"`

	Assignment string `json:"assignment,omitempty" doc:"Hash of the assignment. Only returned by an edit with address patterns"`
}
