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
	Networks    []Subnet `json:"networks" doc:"Sorted by address"`
	Unreachable []string `json:"unreachable,omitempty" doc:"Nodes that did not respond, so that their files and leases are not included"`
}

// Subnet is a network that nodes serve, or for which the cluster stores settings.
type Subnet struct {
	Network  string          `json:"network" doc:"Such as 10.9.0.0/24"`
	Mode     string          `json:"mode,omitempty" doc:"The mode of its interface; empty if no node that responded serves it"`
	Relayed  bool            `json:"relayed" doc:"Its requests arrive through DHCP relays"`
	Via      []string        `json:"via,omitempty" doc:"Only for a network that was added through the API: the subnets of the interfaces that serve it"`
	Nodes    []SubnetNode    `json:"nodes" doc:"Empty if no node serves it"`
	Settings []SubnetSetting `json:"settings" doc:"The settings that apply in its mode, and any others that the cluster stores"`
	Usage    *RangeUsage     `json:"usage,omitempty" doc:"Absent without a range"`
	Warnings []string        `json:"warnings,omitempty"`

	Revision  uint64    `json:"revision" doc:"Of the settings in the cluster; 0 if there are none"`
	ChangedBy string    `json:"changed_by,omitempty"`
	ChangedAt time.Time `json:"changed_at,omitzero"`
}

// SubnetNode is a node that serves a network.
type SubnetNode struct {
	Name        string `json:"name"`
	Region      string `json:"region"`
	Interface   string `json:"interface,omitempty"`
	Mode        string `json:"mode,omitempty"`
	Unreachable bool   `json:"unreachable,omitempty" doc:"It did not respond; it applies changes when it reconnects"`
	Pending     bool   `json:"pending,omitempty" doc:"It has not applied the current settings yet"`
	Problem     string `json:"problem,omitempty" doc:"Why it cannot use the settings in the cluster"`
}

// SubnetSetting is one setting of a network.
type SubnetSetting struct {
	Key       string `json:"key" doc:"As in the configuration file: range, router, dns, ntp, domain, lease_time, permanent_lease_time, only_listed or relays"`
	Value     string `json:"value" doc:"Lists are separated by commas; empty for none"`
	Source    string `json:"source" enum:"default,file,cluster"`
	FileValue string `json:"file_value" doc:"The value after a reset: the configuration file's, or else the default"`
}

// RangeUsage is how full a network's range is, over all nodes that responded.
type RangeUsage struct {
	Size int `json:"size"`
	Used int `json:"used" doc:"Addresses that are leased, reserved, on hold, or assigned to a machine"`
	Free int `json:"free"`
}

// SubnetChange changes some settings of a network, and leaves the others as they are.
type SubnetChange struct {
	Set        map[string]string `json:"set,omitempty" maxProperties:"32" doc:"Values by key, as in the configuration file. Separate the items of a list with commas. An empty value means none"`
	Reset      []string          `json:"reset,omitempty" maxItems:"32" doc:"Keys that return to the configuration file's value"`
	Via        []string          `json:"via,omitempty" maxItems:"16" doc:"Moves a network that was added through the API to other interfaces"`
	IfRevision *uint64           `json:"if_revision,omitempty" doc:"Fail with 412 unless the network's settings have this revision"`
}

// NewSubnet adds a relayed network.
type NewSubnet struct {
	Network string            `json:"network" maxLength:"64" doc:"Such as 10.9.0.0/24"`
	Via     []string          `json:"via,omitempty" maxItems:"16" doc:"The interfaces that the relay forwards to, each by its subnet, its address or its name. Optional if there is only one such subnet"`
	Set     map[string]string `json:"set,omitempty" maxProperties:"32" doc:"Values by key, as in the configuration file"`
}

// SubnetResult is what a change of a network did or, in a dry run, would do.
type SubnetResult struct {
	DryRun  bool   `json:"dry_run"`
	Changed bool   `json:"changed" doc:"False if the cluster already had these settings"`
	Removed bool   `json:"removed,omitempty" doc:"No node serves the network afterwards"`
	Network Subnet `json:"network" doc:"After the change. In a dry run it has the current revision, for if_revision"`

	Changes []SubnetSettingChange `json:"changes"`
	Nodes   []SubnetNode          `json:"nodes" doc:"The nodes that apply the change"`

	Leases        []AffectedLease  `json:"leases" doc:"The first 200 affected leases, beginning with those that lose their address"`
	LeaseCount    int              `json:"lease_count"`
	Overrides     []SubnetOverride `json:"overrides" doc:"The first 200 values with which machines override a changed setting"`
	OverrideCount int              `json:"override_count"`
	Warnings      []string         `json:"warnings,omitempty"`
}

// SubnetSettingChange is a setting whose value or source changes.
type SubnetSettingChange struct {
	Key    string `json:"key" doc:"A setting's key, or via"`
	From   string `json:"from"`
	To     string `json:"to"`
	Source string `json:"source" enum:"default,file,cluster" doc:"Of the new value"`
}

// What a change of a network does to a lease.
const (
	LeaseMoves   = "moves"   // the client gets another address when it renews
	LeaseEnds    = "ends"    // it is not renewed
	LeaseStays   = "stays"   // a machine keeps its address, which is now outside the range
	LeaseUpdated = "updated" // the client gets the new settings when it renews
)

// AffectedLease is a lease that a change of its network affects.
type AffectedLease struct {
	Lease
	Effect string `json:"effect" enum:"moves,ends,stays,updated"`
	Detail string `json:"detail" doc:"The effect in words"`
}

// SubnetOverride is a machine's own value for a setting, which a change of the network does not affect.
type SubnetOverride struct {
	MachineID string `json:"machine_id,omitempty" doc:"Empty for a reservation in a configuration file"`
	Machine   string `json:"machine"`
	Key       string `json:"key"`
	Value     string `json:"value"`
}
