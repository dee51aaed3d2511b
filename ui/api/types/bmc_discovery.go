package types

// BMCDiscoveryRequest is the body of POST /bmc-discoveries.
type BMCDiscoveryRequest struct {
	Network      string `json:"network" maxLength:"64" doc:"Such as 10.0.9.0/24, with 4096 addresses at most"`
	RedfishPorts []int  `json:"redfish_ports,omitempty" maxItems:"256" doc:"443 if absent; 0 alone leaves Redfish out"`
	IPMIPorts    []int  `json:"ipmi_ports,omitempty" maxItems:"256" doc:"623 if absent; 0 alone leaves IPMI out"`
	Region       string `json:"region,omitempty" maxLength:"64" doc:"The region whose node scans. If absent, the node that reaches the network does"`
}

// BMCDiscovery is a search for BMCs, and what has come of it so far.
type BMCDiscovery struct {
	ID      string `json:"id"`
	Network string `json:"network"`
	State   string `json:"state" enum:"scanning,scanned,reading,read,stored" doc:"It waits for the login when scanned, and for the confirmation when read"`
	Done    int    `json:"done" doc:"Of the probes while it scans, and of the hosts while it reads"`
	Total   int    `json:"total"`
	Rate    int    `json:"rate" doc:"Probes per second; a probe is one port of one address"`
	User    string `json:"user,omitempty" doc:"Of the account that is stored for the network, if there is one with a password"`
	Node    string `json:"node,omitempty" doc:"The name of the node that scans, unless the cluster has only one"`
	Region  string `json:"region,omitempty" doc:"That node's region, which new machines get"`
	Problem string `json:"problem,omitempty" doc:"Why the scan is incomplete"`

	Hosts []DiscoveredHost `json:"hosts"`

	BMCs        []DiscoveredBMC   `json:"bmcs"`
	Changes     int               `json:"changes" doc:"How many of the bmcs are stored by the confirmation"`
	AddsNetwork bool              `json:"adds_network,omitempty" doc:"The confirmation also stores the network, with the account"`
	Labels      map[string]string `json:"labels,omitempty" doc:"For new machines"`
}

// DiscoveredHost has answered without a login.
type DiscoveredHost struct {
	Address string `json:"address" doc:"Such as redfish://10.0.9.21"`
	Says    string `json:"says" doc:"What it calls itself, which proves nothing"`
	Pin     string `json:"pin,omitempty" doc:"Of its certificate. The password goes to no other"`
	Machine string `json:"machine,omitempty" doc:"The machine whose working BMC it is already"`
	Problem string `json:"problem,omitempty" doc:"Why it cannot be sent the password"`
}

// DiscoveredBMC is a system behind a host, or a host whose login has failed.
type DiscoveredBMC struct {
	Address string   `json:"address"`
	Model   string   `json:"model,omitempty"`
	Serial  string   `json:"serial,omitempty"`
	UUID    string   `json:"uuid,omitempty"`
	MACs    []string `json:"macs,omitempty"`
	Power   string   `json:"power,omitempty" enum:"on,off"`

	Action    string `json:"action" enum:"new,set,unchanged,left_out" doc:"new: the machine is declared; set: a known machine gets this BMC"`
	MachineID string `json:"machine_id,omitempty"`
	Machine   string `json:"machine,omitempty" doc:"Its name"`
	Note      string `json:"note,omitempty" doc:"Why it is left out, or what else to know"`
}

// BMCLogin is an admin's agreement that a password goes to these hosts.
type BMCLogin struct {
	Hosts    []string          `json:"hosts" minItems:"1" maxItems:"1000" doc:"Addresses of the discovery's hosts"`
	User     string            `json:"user,omitempty" maxLength:"256" doc:"The network's if absent"`
	Password string            `json:"password,omitempty" maxLength:"256" doc:"The network's if absent; never shown again"`
	Labels   map[string]string `json:"labels,omitempty" doc:"For new machines"`
}

// BMCConfirmation is the body of POST /bmc-discoveries/{id}/confirm.
type BMCConfirmation struct {
	Changes int `json:"changes" minimum:"0" doc:"As the discovery has it; nothing is stored if it differs"`
}
