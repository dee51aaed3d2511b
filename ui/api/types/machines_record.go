package types

import (
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/hostlist"
)

// MachineRecord declares a machine or changes one. An absent field stays as it is, and an empty one
// is cleared.
type MachineRecord struct {
	Name         string            `json:"name,omitempty"`
	MACs         []string          `json:"macs,omitempty" doc:"In any usual notation; the address belongs to the first"`
	Serial       string            `json:"serial,omitempty"`
	Labels       map[string]string `json:"labels,omitempty" doc:"Added to the machine's labels; an empty value removes one"`
	Note         *string           `json:"note,omitempty"`
	OutOfService *string           `json:"out_of_service,omitempty" doc:"The reason; nothing is installed while there is one"`
	Address      *string           `json:"address,omitempty" doc:"10.0.0.5 or 10.0.0.5/24"`
	Gateway      *string           `json:"gateway,omitempty"`
	DNS          *[]string         `json:"dns,omitempty"`
	DHCP         map[string]string `json:"dhcp,omitempty" doc:"Added to the machine's own DHCP options; an empty value removes one. The keys are hostname, domain, search, ntp, routes, mtu and lease_time, and for admins router, dns, next_server, boot_file and option.NUMBER. KEY@MAC is for one NIC. Join the items of a list with +. hostname, router and dns can be {name}, {gateway} and {dns}, which follow those fields"`
	Disk         *string           `json:"disk,omitempty" doc:"The disk to install on: a serial, a path or a rule"`
	Preset       *string           `json:"preset,omitempty" doc:"The preset that a reinstall uses"`
	BMC          *string           `json:"bmc,omitempty" doc:"The address of its BMC; for admins only"`
	BMCUser      *string           `json:"bmc_user,omitempty"`
	BootsBy      *string           `json:"boots_by,omitempty" doc:"network, virtual-media (its BMC inserts the agent), or disk (as network, but it starts the agent only when asked)"`
	Address6     *string           `json:"address6,omitempty" doc:"Its static IPv6 address, with or without a prefix length"`
	Gateway6     *string           `json:"gateway6,omitempty"`
	Region       *string           `json:"region,omitempty" doc:"Its region. If empty, the region follows its address"`
	BondMACs     *string           `json:"bond_macs,omitempty" doc:"The MACs of NICs that share one DHCP address, separated by spaces or commas; a semicolon starts another bond"`

	OtherAddresses map[string]string `json:"other_addresses,omitempty" doc:"The IPv4 addresses of further NICs, by MAC. Added to those that it has; an empty value removes one"`

	BMCPassword hostlist.Password `json:"-"` // only lists bring one
	Adopt       bool              `json:"-"` // only an import asks for that
}

// Outcome says what a request did to one of many machines.
type Outcome struct {
	MachineID string   `json:"machine_id,omitempty"`
	Name      string   `json:"name"`
	Result    string   `json:"result" enum:"added,changed,unchanged,refused"`
	Changes   []string `json:"changes,omitempty" doc:"Such as: address 10.0.0.5 → 10.0.0.6"`
	Warnings  []string `json:"warnings,omitempty"`
	Problem   string   `json:"problem,omitempty" doc:"Why it was refused"`
	Field     string   `json:"field,omitempty" doc:"The field at fault"`

	Effect  *Effect `json:"effect,omitempty" doc:"For actions that can switch a machine"`
	LeftOut string  `json:"left_out,omitempty" doc:"Why the action does not switch this machine, or does not trust its certificate"`

	Certificate *CertificateChange `json:"certificate,omitempty" doc:"For trust_certificates"`

	Edit fleet.EditResult `json:"-"` // of a record
}
