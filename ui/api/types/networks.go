package types

import "time"

// Where the value of a network's setting comes from.
const (
	SourceDefault = "default"
	SourceFile    = "file"
	SourceCluster = "cluster"
)

// SubnetList is the networks of all nodes.
type SubnetList struct {
	Networks    []Subnet `json:"networks" doc:"Networks, sorted by address"`
	Unreachable []string `json:"unreachable,omitempty" doc:"Nodes that did not respond. Their configuration files and leases are not included"`
}

// Subnet is a network that nodes serve, or for which the cluster stores settings.
type Subnet struct {
	Network  string          `json:"network" doc:"Network in CIDR notation, such as 10.9.0.0/24"`
	Mode     string          `json:"mode,omitempty" doc:"DHCP mode of the node interface that serves this network. Empty if no reachable node serves the network"`
	Relayed  bool            `json:"relayed" doc:"Whether requests arrive through DHCP relays"`
	Via      []string        `json:"via,omitempty" doc:"Subnets of the node interfaces that receive this network's relayed DHCP requests. Only returned for networks added through the API"`
	Nodes    []SubnetNode    `json:"nodes" doc:"Nodes that serve the network, if any"`
	Settings []SubnetSetting `json:"settings" doc:"Settings of the network. Settings that have no effect in its DHCP mode are only listed if they are stored in the cluster"`
	Usage    *RangeUsage     `json:"usage,omitempty" doc:"DHCP range usage. Omitted if the network has no range"`
	Warnings []string        `json:"warnings,omitempty"`

	Revision  uint64    `json:"revision" doc:"Revision of the settings stored in the cluster, or 0 if there are none"`
	ChangedBy string    `json:"changed_by,omitempty"`
	ChangedAt time.Time `json:"changed_at,omitzero"`
}

// SubnetNode is a node that serves a network.
type SubnetNode struct {
	Name        string `json:"name"`
	Region      string `json:"region"`
	Interface   string `json:"interface,omitempty"`
	Mode        string `json:"mode,omitempty"`
	Unreachable bool   `json:"unreachable,omitempty" doc:"Whether the node is unreachable. It applies changes when it reconnects"`
	Pending     bool   `json:"pending,omitempty" doc:"Whether the node has yet to apply the current settings"`
	Problem     string `json:"problem,omitempty" doc:"Why the node cannot use the settings stored in the cluster"`
}

// SubnetSetting is one setting of a network.
type SubnetSetting struct {
	Key       string `json:"key" doc:"Configuration key: range, router, dns, ntp, domain, search, routes, mtu, lease_time, permanent_lease_time, only_listed or relays"`
	Value     string `json:"value" doc:"Current value, or empty if none. Lists are comma-separated"`
	Source    string `json:"source" enum:"default,file,cluster"`
	FileValue string `json:"file_value" doc:"Value that the setting would have if you reset it: the value in the node's configuration file, or else the default"`
}

// RangeUsage is how full a network's range is, over all nodes that responded.
type RangeUsage struct {
	Size int `json:"size"`
	Used int `json:"used" doc:"Addresses that are leased, reserved, on hold, or assigned to a machine"`
	Free int `json:"free"`
}

// SubnetChange changes some settings of a network, and leaves the others as they are.
type SubnetChange struct {
	Set        map[string]string `json:"set,omitempty" maxProperties:"32" doc:"Network settings to change, with the same keys as in the configuration file. Separate list items with commas. An empty value means none"`
	Reset      []string          `json:"reset,omitempty" maxItems:"32" doc:"Keys to reset to their configuration file values"`
	Via        []string          `json:"via,omitempty" maxItems:"16" doc:"Node interfaces to move the network to, by subnet, address or name. Only for networks added through the API"`
	IfRevision *uint64           `json:"if_revision,omitempty" doc:"Fail with 412 unless the network's settings have this revision"`
}

// NewSubnet adds a relayed network.
type NewSubnet struct {
	Network string            `json:"network" maxLength:"64" doc:"Network in CIDR notation, such as 10.9.0.0/24"`
	Via     []string          `json:"via,omitempty" maxItems:"16" doc:"Interfaces that the relay forwards to, specified by subnet, address or name. Optional if only one subnet is available"`
	Set     map[string]string `json:"set,omitempty" maxProperties:"32" doc:"Settings for the new network, such as range and router, with the same keys as in the configuration file"`
}

// SubnetResult is what a change of a network did or, in a dry run, would do.
type SubnetResult struct {
	DryRun  bool   `json:"dry_run"`
	Changed bool   `json:"changed" doc:"Whether the request changes anything. False if the cluster already had these settings"`
	Removed bool   `json:"removed,omitempty" doc:"Whether the network is no longer served after the change"`
	Network Subnet `json:"network" doc:"Network after the change. A dry run returns the current revision, which you can send as if_revision to detect concurrent changes"`

	Changes []SubnetSettingChange `json:"changes"`
	Nodes   []SubnetNode          `json:"nodes" doc:"The nodes that apply the change"`

	Leases        []AffectedLease  `json:"leases" doc:"The first 200 affected leases, beginning with those that lose their address"`
	LeaseCount    int              `json:"lease_count"`
	Overrides     []SubnetOverride `json:"overrides" doc:"First 200 per-machine overrides of the changed settings"`
	OverrideCount int              `json:"override_count"`
	Warnings      []string         `json:"warnings,omitempty"`
}

// SubnetSettingChange is a setting whose value or source changes.
type SubnetSettingChange struct {
	Key    string `json:"key" doc:"Name of the changed setting. The name via means that the network moved to other node interfaces"`
	From   string `json:"from"`
	To     string `json:"to"`
	Source string `json:"source" enum:"default,file,cluster" doc:"Source of the new value"`
}

// What a change of a network does to a lease.
const (
	LeaseMoves   = "moves"   // the client gets another address when it renews
	LeaseEnds    = "ends"    // it is not renewed
	LeaseStays   = "stays"   // a machine keeps its address, which is now outside the range
	LeaseUpdated = "updated" // the client gets the new settings when it renews
	LeaseStatic  = "static"  // the machine has a static IP, and does not get the new settings
)

// AffectedLease is a lease that a change of its network affects.
type AffectedLease struct {
	Lease
	Effect string `json:"effect" enum:"moves,ends,stays,updated,static"`
	Detail string `json:"detail" doc:"Human-readable description of the effect"`
}

// SubnetOverride is a machine's own value for a setting, which a change of the network does not affect.
type SubnetOverride struct {
	MachineID string `json:"machine_id,omitempty" doc:"ID of the machine that overrides the setting. Empty if the override is a reservation in a configuration file"`
	Machine   string `json:"machine"`
	Key       string `json:"key"`
	Value     string `json:"value"`
}
