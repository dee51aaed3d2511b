package types

import "time"

// DroppedRequests sums up the boot requests that got no response for one reason, from one network or relay.
type DroppedRequests struct {
	Kind    string    `json:"kind" doc:"Such as unknown-relay; docs/troubleshooting.md#dropped-requests lists them all"`
	Problem bool      `json:"problem" doc:"False if this is part of normal operation"`
	Text    string    `json:"text" doc:"Why the requests got no response"`
	Fix     string    `json:"fix,omitempty" doc:"The command or setting that changes this"`
	Count   uint64    `json:"count"`
	First   time.Time `json:"first"`
	Last    time.Time `json:"last"`
	Node    string    `json:"node,omitempty" doc:"The node that dropped them, if not this one"`
	MAC     string    `json:"mac,omitempty" doc:"Of the last client"`

	Interface        string `json:"interface,omitempty"`
	InterfaceNetwork string `json:"interface_network,omitempty" doc:"The interface's own subnet"`
	Network          string `json:"network,omitempty" doc:"The served subnet that the requests were for"`
	Source           string `json:"source,omitempty" doc:"The source address of the requests"`
	Relay            string `json:"relay,omitempty" doc:"The relay's address (giaddr)"`
	LinkSelection    string `json:"link_selection,omitempty" doc:"The address by which the relay selects a network (RFC 3527)"`

	SuggestedNetwork string   `json:"suggested_network,omitempty" doc:"The subnet to add. Its size is a guess"`
	SuggestedRouter  string   `json:"suggested_router,omitempty"`
	SuggestedRelays  []string `json:"suggested_relays,omitempty" doc:"The complete relays setting, if the network needs one"`
}
