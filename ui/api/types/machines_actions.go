package types

// MachinesAction is the body of POST /machines/actions.
type MachinesAction struct {
	Selection
	Action  string         `json:"action" enum:"cancel,retry,scan,edit,protect,unprotect,boot,forget,power_on,power_off,power_cycle,confirm_bmc,trust_certificates,create_bmc_account,boot_every_time,end_every_boot,boot_for_check"`
	Record  *MachineRecord `json:"record,omitempty" doc:"For edit"`
	Profile string         `json:"profile,omitempty" doc:"For boot and boot_every_time; one that erases nothing"`
	Restart bool           `json:"restart,omitempty" doc:"For retry, scan, boot and boot_for_check: restart machines that are running a system"`
	Hard    bool           `json:"hard,omitempty" doc:"For power_off and power_cycle"`
	Netboot bool           `json:"netboot,omitempty" doc:"For power_on and power_cycle"`

	BMCs map[string]string `json:"bmcs,omitempty" doc:"For confirm_bmc and create_bmc_account: the reported address that you have checked, by machine id"`

	EnableIPMI bool `json:"enable_ipmi,omitempty" doc:"For create_bmc_account: switch on IPMI over LAN where it is off"`

	Certificates map[string]CertificateChange `json:"certificates,omitempty" doc:"For trust_certificates: those of the dry run, by machine id. No other is trusted"`

	DryRun        bool              `json:"dry_run,omitempty" doc:"Change nothing, and answer with the effect on each machine; not for edit"`
	Shown         map[string]Effect `json:"shown,omitempty" doc:"The effects of the dry run, by machine id. Nothing else is switched or erased"`
	Shutdowns     *int              `json:"shutdowns,omitempty" minimum:"0" doc:"As in the dry run. It is checked if given, and the policy may demand it"`
	CancelInstall bool              `json:"cancel_install,omitempty" doc:"For power_on and power_cycle: cancel approved installs instead of starting them"`
}

// Outcomes has one outcome per selected machine.
type Outcomes struct {
	Machines  []Outcome `json:"machines"`
	Shutdowns int       `json:"shutdowns,omitempty" doc:"How many machines are shut down"`
}
