package types

import "time"

// DroppedRequests sums up the boot requests that got no response for one reason, from one network or relay.
type DroppedRequests struct {
	Kind    string    `json:"kind" doc:"Reason code, such as unknown-relay. See docs/troubleshooting.md#dropped-requests for the full list"`
	Problem bool      `json:"problem" doc:"Whether the dropped requests indicate a problem. False if dropping them is normal"`
	Text    string    `json:"text" doc:"Why the requests got no response"`
	Fix     string    `json:"fix,omitempty" doc:"Command or setting that fixes the problem"`
	Count   uint64    `json:"count"`
	First   time.Time `json:"first"`
	Last    time.Time `json:"last"`
	Node    string    `json:"node,omitempty" doc:"Node that dropped the requests, if not this node"`
	MAC     string    `json:"mac,omitempty" doc:"MAC address of the most recent client"`

	Interface        string `json:"interface,omitempty"`
	InterfaceNetwork string `json:"interface_network,omitempty" doc:"Subnet of the receiving interface"`
	Network          string `json:"network,omitempty" doc:"The served subnet that the requests were for"`
	Source           string `json:"source,omitempty" doc:"The source address of the requests"`
	Relay            string `json:"relay,omitempty" doc:"The relay's address (giaddr)"`
	LinkSelection    string `json:"link_selection,omitempty" doc:"Link selection address sent by the relay (RFC 3527)"`

	SuggestedNetwork string   `json:"suggested_network,omitempty" doc:"Suggested subnet to add. The prefix length is an estimate"`
	SuggestedRouter  string   `json:"suggested_router,omitempty"`
	SuggestedRelays  []string `json:"suggested_relays,omitempty" doc:"Suggested new value for the network's list of allowed DHCP relays, if the list must change"`
}
