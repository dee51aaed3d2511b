package types

// RegionList is every region.
type RegionList struct {
	Regions []Region `json:"regions"`
}

// Network is the node's netboot activity.
type Network struct {
	Interfaces []Interface       `json:"interfaces"`
	Counters   map[string]uint64 `json:"counters" doc:"Packets since the node started, by outcome"`
	Transfers  Transfers         `json:"transfers" doc:"Boot files being sent over HTTP"`
	Sightings  []Sighting        `json:"sightings" doc:"The last 200 boot events, newest first"`
	Machines   []SeenClient      `json:"machines" doc:"Recently seen and stalled machines, newest first"`
	Dropped    []DroppedRequests `json:"dropped" doc:"Why recent requests got no response. Lists problems from all nodes, followed by routine drops on this node"`

	ClusterSettings map[string]StoredSubnet `json:"cluster_settings,omitempty" doc:"Cluster settings that override this node's configuration file, by subnet"`
}

// StoredSubnet is what the cluster stores for a network.
type StoredSubnet struct {
	Via    []string          `json:"via,omitempty" doc:"Subnets of the node interfaces that serve this network. Only returned for a relayed network that was added through the API"`
	Values map[string]string `json:"values,omitempty" doc:"Network settings stored in the cluster, with the same keys as in the configuration file. An empty value means none"`
}

// Wire is the timeline of one MAC address: the response of GET /wire/{mac}.
type Wire struct {
	SeenClient
	Timeline []Moment `json:"timeline" doc:"Events, oldest first"`
}

// Transfers counts the kernels and initramfs being sent.
type Transfers struct {
	Places  int `json:"places" doc:"Maximum number of concurrent transfers"`
	Running int `json:"running"`
	Waiting int `json:"waiting" doc:"Queued transfers"`
}

// Interface is a network the node boots machines on.
type Interface struct {
	Name    string `json:"name"`
	Mode    string `json:"mode"` // "dhcp", "proxy", "ipv6", "direct", "observe" or "off"
	Address string `json:"address,omitempty"`
	Network string `json:"network,omitempty" doc:"Interface subnet, such as 10.0.0.0/24"`
	Range   string `json:"range,omitempty"` // of the addresses given out
	// BehindRelays is the subnet, if it is reached through DHCP relays.
	BehindRelays string `json:"behind_relays,omitempty"`

	OnlyListed         bool   `json:"only_listed,omitempty" doc:"Whether network boot is restricted to known MAC addresses"`
	PermanentLeaseTime string `json:"permanent_lease_time,omitempty" doc:"Lease time for machines with a static IP, such as 168h0m0s. Omitted if they use the normal lease time"`
}
