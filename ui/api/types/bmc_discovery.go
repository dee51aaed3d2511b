package types

// BMCDiscoveryRequest is the body of POST /bmc-discoveries.
type BMCDiscoveryRequest struct {
	Network      string `json:"network" maxLength:"64" doc:"Network to scan, such as 10.0.9.0/24. Limited to 4096 addresses"`
	RedfishPorts []int  `json:"redfish_ports,omitempty" maxItems:"256" doc:"Redfish ports to scan. Defaults to 443. Use [0] to skip Redfish"`
	IPMIPorts    []int  `json:"ipmi_ports,omitempty" maxItems:"256" doc:"IPMI ports to scan. Defaults to 623. Use [0] to skip IPMI"`
	Region       string `json:"region,omitempty" maxLength:"64" doc:"Region to scan from. Defaults to the node that can reach the network"`
}

// BMCDiscovery is a search for BMCs, and what has come of it so far.
type BMCDiscovery struct {
	ID      string `json:"id"`
	Network string `json:"network"`
	State   string `json:"state" enum:"scanning,scanned,reading,read,stored" doc:"Discovery state. In the scanned state, the discovery waits for BMC credentials. In the read state, it waits for you to confirm the results"`
	Done    int    `json:"done" doc:"Progress: the number of ports probed during the scan, or the number of hosts queried during login"`
	Total   int    `json:"total"`
	Rate    int    `json:"rate" doc:"Probes per second. Each probe checks one port on one address"`
	User    string `json:"user,omitempty" doc:"Username stored for the BMC network, if a password is also stored"`
	Node    string `json:"node,omitempty" doc:"Name of the scanning node. Omitted in a single-node cluster"`
	Region  string `json:"region,omitempty" doc:"Region of the scanning node, which is assigned to new machines"`
	Problem string `json:"problem,omitempty" doc:"Why the scan is incomplete"`

	Hosts []DiscoveredHost `json:"hosts"`

	BMCs        []DiscoveredBMC   `json:"bmcs"`
	Changes     int               `json:"changes" doc:"Number of BMCs that will be saved on confirmation"`
	AddsNetwork bool              `json:"adds_network,omitempty" doc:"Whether confirming also saves the BMC network and its credentials"`
	Labels      map[string]string `json:"labels,omitempty" doc:"Labels to apply to new machines"`
}

// DiscoveredHost has answered without a login.
type DiscoveredHost struct {
	Address string `json:"address" doc:"BMC address, such as redfish://10.0.9.21"`
	Says    string `json:"says" doc:"Identity reported by the host (unverified)"`
	Pin     string `json:"pin,omitempty" doc:"Certificate fingerprint. The password is only sent to a host with this certificate"`
	Machine string `json:"machine,omitempty" doc:"Machine that already uses this BMC"`
	Problem string `json:"problem,omitempty" doc:"Why the password cannot be sent to this host"`
}

// DiscoveredBMC is a system behind a host, or a host whose login has failed.
type DiscoveredBMC struct {
	Address string   `json:"address"`
	Model   string   `json:"model,omitempty"`
	Serial  string   `json:"serial,omitempty"`
	UUID    string   `json:"uuid,omitempty"`
	MACs    []string `json:"macs,omitempty"`
	Power   string   `json:"power,omitempty" enum:"on,off"`

	Action    string `json:"action" enum:"new,set,unchanged,left_out" doc:"What confirming the discovery does with this BMC. The value new adds a machine, and set assigns the BMC to an existing machine"`
	MachineID string `json:"machine_id,omitempty"`
	Machine   string `json:"machine,omitempty" doc:"Machine name"`
	Note      string `json:"note,omitempty" doc:"Why the BMC is skipped, or other information"`
}

// BMCLogin is an admin's agreement that a password goes to these hosts.
type BMCLogin struct {
	Hosts    []string          `json:"hosts" minItems:"1" maxItems:"1000" doc:"Addresses of the discovered hosts to log in to"`
	User     string            `json:"user,omitempty" maxLength:"256" doc:"BMC username. Defaults to the BMC network's username"`
	Password string            `json:"password,omitempty" maxLength:"256" doc:"BMC password (write-only). Defaults to the BMC network's password"`
	Labels   map[string]string `json:"labels,omitempty" doc:"Labels to apply to new machines"`
}

// BMCConfirmation is the body of POST /bmc-discoveries/{id}/confirm.
type BMCConfirmation struct {
	Changes int `json:"changes" minimum:"0" doc:"Number of BMCs to save, sent as confirmation. Nothing is saved unless it matches the changes field of the discovery"`
}
