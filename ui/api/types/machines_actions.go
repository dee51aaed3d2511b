package types

// MachinesAction is the body of POST /machines/actions.
type MachinesAction struct {
	Selection
	Action  string         `json:"action" enum:"cancel,retry,scan,edit,protect,unprotect,boot,forget,power_on,power_off,power_cycle,confirm_bmc,trust_certificates,create_bmc_account,boot_every_time,end_every_boot,boot_for_check"`
	Record  *MachineRecord `json:"record,omitempty" doc:"Fields to change with the edit action"`
	Profile string         `json:"profile,omitempty" doc:"Boot profile for boot and boot_every_time. The profile must not erase disks"`
	Restart bool           `json:"restart,omitempty" doc:"For retry, scan, boot and boot_for_check: reboot machines that are running an OS"`
	Hard    bool           `json:"hard,omitempty" doc:"For power_off and power_cycle: skip the graceful shutdown"`
	Netboot bool           `json:"netboot,omitempty" doc:"For power_on and power_cycle: boot from the network once"`

	BMCs map[string]string `json:"bmcs,omitempty" doc:"For confirm_bmc and create_bmc_account: the reported BMC addresses that you verified, by machine ID"`

	EnableIPMI bool `json:"enable_ipmi,omitempty" doc:"For create_bmc_account: enable IPMI over LAN if it is disabled"`

	Certificates map[string]CertificateChange `json:"certificates,omitempty" doc:"For trust_certificates: the certificates from the dry run, by machine ID. Only these certificates are trusted"`

	DryRun        bool              `json:"dry_run,omitempty" doc:"Preview the effect on each machine without making changes. Not supported for edit"`
	Shown         map[string]Effect `json:"shown,omitempty" doc:"Effects returned by the dry run, by machine ID. No other power changes or erases are performed"`
	Shutdowns     *int              `json:"shutdowns,omitempty" minimum:"0" doc:"Number of shutdowns from the dry run. Validated if present, and may be required by the policy"`
	CancelInstall bool              `json:"cancel_install,omitempty" doc:"For power_on and power_cycle: cancel approved installs instead of starting them"`
}

// Outcomes has one outcome per selected machine.
type Outcomes struct {
	Machines  []Outcome `json:"machines"`
	Shutdowns int       `json:"shutdowns,omitempty" doc:"Number of machines that the action shuts down"`
}
