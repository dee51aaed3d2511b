package types

// ServiceHealth is the observed state of one of a node's services.
type ServiceHealth struct {
	Service string `json:"service" doc:"network, listener, arp, relay, netboot, leases, disk, log, images or certificates"`
	Subject string `json:"subject,omitempty" doc:"The interface, network or file, if the node has several"`
	State   string `json:"state" doc:"ok, warning or down"`
	Problem string `json:"problem,omitempty" doc:"What does not work, and why"`
	Fix     string `json:"fix,omitempty" doc:"The command or step that fixes it"`
}
