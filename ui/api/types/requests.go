package types

// RequestHeader has a random ID, under which the node remembers its response to a request.
const RequestHeader = "Lpmos-Request"

// RequestResult is what a node knows about a request that had a RequestHeader.
type RequestResult struct {
	State  string `json:"state" enum:"running,done,unknown" doc:"Unknown if the request never reached this node, or the node no longer remembers it. The node then refuses the request if it still arrives"`
	Status int    `json:"status,omitempty" doc:"HTTP status of the response"`
	Body   string `json:"body,omitempty" doc:"Body of the response"`
}
