package types

import (
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/hostlist"
)

// MachineRecord declares a machine or changes one. An absent field stays as it is, and an empty one
// is cleared.
type MachineRecord struct {
	Name         string            `json:"name,omitempty"`
	MACs         []string          `json:"macs,omitempty" doc:"MAC addresses in any common notation. The IP address is assigned to the first MAC"`
	Serial       string            `json:"serial,omitempty"`
	Labels       map[string]string `json:"labels,omitempty" doc:"Labels to add or update. An empty value removes the label"`
	Note         *string           `json:"note,omitempty"`
	OutOfService *string           `json:"out_of_service,omitempty" doc:"Reason the machine is out of service. Installs are blocked while this is set"`
	Address      *string           `json:"address,omitempty" doc:"Static IP address, such as 10.0.0.5 or 10.0.0.5/24"`
	Gateway      *string           `json:"gateway,omitempty"`
	DNS          *[]string         `json:"dns,omitempty"`
	DHCP         map[string]string `json:"dhcp,omitempty" doc:"Per-machine DHCP options to add or update. An empty value removes the option. Keys are hostname, domain, search, ntp, routes, mtu and lease_time. Admins can also set router, dns, next_server, boot_file and option.NUMBER. Use KEY@MAC for a single NIC, and + to separate list items. Set hostname, router or dns to {name}, {gateway} or {dns} to use that field of the machine record"`
	Disk         *string           `json:"disk,omitempty" doc:"The disk to install on: a serial, a path or a rule"`
	Preset       *string           `json:"preset,omitempty" doc:"The preset that a reinstall uses"`
	BMC          *string           `json:"bmc,omitempty" doc:"BMC address (admins only)"`
	BMCUser      *string           `json:"bmc_user,omitempty"`
	BootsBy      *string           `json:"boots_by,omitempty" doc:"Boot method: network, virtual-media (the BMC mounts a boot ISO), or disk (like network, but boots the agent only on request)"`
	Address6     *string           `json:"address6,omitempty" doc:"Static IPv6 address, with an optional prefix length"`
	Gateway6     *string           `json:"gateway6,omitempty"`
	Region       *string           `json:"region,omitempty" doc:"Machine region. If empty, it is derived from the IP address"`
	BondMACs     *string           `json:"bond_macs,omitempty" doc:"The MACs of NICs that share one DHCP address, separated by spaces or commas; a semicolon starts another bond"`
	Bootloader   *string           `json:"bootloader,omitempty" doc:"Bootloader for network boots: auto, ipxe, ipxe-2019, ipxe-drivers or shim"`

	OtherAddresses map[string]string `json:"other_addresses,omitempty" doc:"IPv4 addresses to add or update for additional NICs, by MAC. An empty value removes the address"`

	BMCPassword hostlist.Password `json:"-"` // only lists bring one

	// Only an import asks for these.
	Adopt        bool     `json:"-"`
	ProtectIfNew bool     `json:"-"`
	NetBoxLabels []string `json:"-"`
}

// Outcome says what a request did to one of many machines.
type Outcome struct {
	MachineID string   `json:"machine_id,omitempty"`
	Name      string   `json:"name"`
	Result    string   `json:"result" enum:"added,changed,unchanged,refused"`
	Changes   []string `json:"changes,omitempty" doc:"Descriptions of the changes, such as: address 10.0.0.5 → 10.0.0.6"`
	Warnings  []string `json:"warnings,omitempty"`
	Problem   string   `json:"problem,omitempty" doc:"Why the change was rejected"`
	Field     string   `json:"field,omitempty" doc:"Field that caused the error"`

	Effect  *Effect `json:"effect,omitempty" doc:"Effect on the machine, for actions that can change its power state"`
	LeftOut string  `json:"left_out,omitempty" doc:"Why the action was skipped for this machine"`

	Certificate *CertificateChange `json:"certificate,omitempty" doc:"Fingerprints of the BMC's previously trusted TLS certificate and its new certificate. Only returned by the trust_certificates action"`

	Replaces []string `json:"replaces,omitempty" doc:"Existing addresses and label values that an address pattern replaces"`

	Edit fleet.EditResult `json:"-"` // of a record

	Cancellation *Cancellation `json:"cancellation,omitempty" doc:"What cancelling the open task leaves behind. Only returned by the cancel action"`
}
