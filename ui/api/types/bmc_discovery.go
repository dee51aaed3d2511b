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

	Hosts          []DiscoveredHost `json:"hosts"`
	UnmatchedLines []int            `json:"unmatched_lines,omitempty" doc:"Lines of the delivery list that match no host"`

	BMCs        []DiscoveredBMC   `json:"bmcs"`
	Changes     int               `json:"changes" doc:"Number of BMCs that will be saved on confirmation"`
	AddsNetwork bool              `json:"adds_network,omitempty" doc:"Whether confirming also saves the BMC network. The credentials become its defaults, unless there is a delivery list or a new password"`
	Labels      map[string]string `json:"labels,omitempty" doc:"Labels to apply to new machines"`
}

// DiscoveredHost has answered without a login.
type DiscoveredHost struct {
	Address string `json:"address" doc:"BMC address, such as redfish://10.0.9.21"`
	Says    string `json:"says" doc:"Identity reported by the host (unverified)"`
	Pin     string `json:"pin,omitempty" doc:"Certificate fingerprint. The password is only sent to a host with this certificate"`
	Machine string `json:"machine,omitempty" doc:"Machine that already uses this BMC"`
	Problem string `json:"problem,omitempty" doc:"Why the password cannot be sent to this host"`

	Line      int    `json:"line,omitempty" doc:"Line of the delivery list with this host's password"`
	MatchedBy string `json:"matched_by,omitempty" doc:"Identifier that matches that line (unverified)"`
	Ambiguous bool   `json:"ambiguous,omitempty" doc:"Whether the host matches conflicting lines, or the same line as another host"`

	HasListedPassword bool `json:"has_listed_password,omitempty" doc:"Whether the machine that already uses this BMC still has the password in the delivery list"`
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

	NeedsNewPassword bool `json:"needs_new_password,omitempty" doc:"Whether the BMC cannot be read until its initial password is changed"`
	PasswordChanged  bool `json:"password_changed,omitempty" doc:"Whether the password was changed, and a login with the new password succeeded"`
	IPMIEnabled      bool `json:"ipmi_enabled,omitempty" doc:"Whether this discovery enabled IPMI"`
	IPMIFailed       bool `json:"ipmi_failed,omitempty" doc:"Whether enabling IPMI failed. The note has the reason"`
}

// BMCLogin is an admin's agreement that a password goes to these hosts.
type BMCLogin struct {
	Hosts    []string          `json:"hosts" minItems:"1" maxItems:"1000" doc:"Addresses of the discovered hosts to log in to"`
	User     string            `json:"user,omitempty" maxLength:"256" doc:"BMC username. Defaults to the BMC network's username"`
	Password string            `json:"password,omitempty" maxLength:"256" doc:"BMC password (write-only). Defaults to the BMC network's password"`
	Labels   map[string]string `json:"labels,omitempty" doc:"Labels to apply to new machines"`

	NewPassword string `json:"new_password,omitempty" maxLength:"256" doc:"Password to set on each BMC right after the login, before the results are confirmed (write-only)"`
	EnableIPMI  bool   `json:"enable_ipmi,omitempty" doc:"Enable IPMI over LAN right after the login. This exposes BMC passwords to offline cracking"`
	DryRun      bool   `json:"dry_run,omitempty" doc:"Log in without changing any BMC"`
}

// BMCConfirmation is the body of POST /bmc-discoveries/{id}/confirm.
type BMCConfirmation struct {
	Changes int `json:"changes" minimum:"0" doc:"Number of BMCs to save, sent as confirmation. Nothing is saved unless it matches the changes field of the discovery"`
}

// BMCPasswords is the body of POST /bmc-discoveries/{id}/passwords.
type BMCPasswords struct {
	Passwords []BMCPassword `json:"passwords" minItems:"1" maxItems:"4096" doc:"Rows of the delivery list. They are kept in memory until the discovery ends"`
}

// BMCPassword is a row of a delivery list. One of its IDs has to match a host.
type BMCPassword struct {
	Line      int      `json:"line,omitempty" minimum:"0" doc:"Number by which results refer to the row. Defaults to its position, counted from 1"`
	Serial    string   `json:"serial,omitempty" maxLength:"256" doc:"Serial number or service tag of the server"`
	BMCMAC    string   `json:"bmc_mac,omitempty" maxLength:"64" doc:"MAC address of the BMC"`
	OtherMACs []string `json:"other_macs,omitempty" maxItems:"256" doc:"MAC addresses that may belong to the BMC or the server. They are not compared with DHCP leases"`
	UUID      string   `json:"uuid,omitempty" maxLength:"256" doc:"UUID of the server"`
	Address   string   `json:"address,omitempty" maxLength:"256" doc:"IP address of the BMC, with an optional port"`
	User      string   `json:"user" maxLength:"256" doc:"BMC username"`
	Password  string   `json:"password" maxLength:"256" doc:"BMC password (write-only)"`
}

// IPMIResult is the result of POST /machines/{id}/bmc/enable-ipmi.
type IPMIResult struct {
	Changed bool `json:"changed" doc:"False if IPMI was already enabled"`
}
