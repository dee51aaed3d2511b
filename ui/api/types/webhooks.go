package types

import "github.com/lpmos/lpmos/consensus/fleet"

// Webhook is a URL that is sent changes.
type Webhook struct {
	Name    string   `json:"name"`
	Host    string   `json:"host" doc:"Host part of the URL. The rest is hidden because it may contain a token"`
	Waiting int      `json:"waiting" doc:"Number of events waiting to be delivered"`
	Missed  uint64   `json:"missed" doc:"Number of events that were skipped because the receiver kept rejecting them, or dropped because the queue was full. The latter include events that the webhook does not subscribe to"`
	Problem string   `json:"problem,omitempty" doc:"Why the last delivery failed. In a PUT response, why this node will refuse to deliver events"`
	Secret  string   `json:"secret,omitempty" doc:"Secret for verifying signatures. Only returned when the webhook is created or replaced"`
	Events  []string `json:"events,omitempty" doc:"Subscribed events. Omitted if the webhook receives all events"`

	Version string `json:"version,omitempty" readOnly:"true" doc:"Send it in If-Match to detect a concurrent change"`
}

// WebhookList is the answer to GET /webhooks.
type WebhookList struct {
	Webhooks []Webhook `json:"webhooks"`
}

// WebhookTarget is the body of PUT /webhooks/{name}.
type WebhookTarget struct {
	URL    string   `json:"url" maxLength:"2000"`
	Events []string `json:"events,omitempty" doc:"Events to subscribe to, from GET /webhook-events. If omitted, a new webhook receives all events and an existing webhook keeps its subscriptions"`

	Replace bool `json:"replace,omitempty" doc:"Replace the URL and secret of an existing webhook with this name. Otherwise the request fails with status 409"`
}

// WebhookChange is the body of PATCH /webhooks/{name}.
type WebhookChange struct {
	Events []string `json:"events" doc:"Events to subscribe to: 1 to 64 event groups or types from GET /webhook-events, or audit:KIND for audit records. SUBJECT.* matches all types or kinds for a subject. The single entry all selects every event"`
}

// WebhookEvents is what a webhook can choose from.
type WebhookEvents struct {
	Groups     []fleet.EventGroup `json:"groups"`
	Types      []string           `json:"types"`
	AuditKinds []string           `json:"audit_kinds" doc:"Audit record kinds. Subscribe to a kind with audit:KIND"`
}

// WebhookTest is what came of a test. It never holds the body of the receiver's answer.
type WebhookTest struct {
	Delivered bool   `json:"delivered"`
	Host      string `json:"host"`
	Node      string `json:"node" doc:"Node that sent the test. Real events are sent by the leader"`
	Status    int    `json:"status,omitempty" doc:"HTTP status code returned by the receiver, if any"`
	Problem   string `json:"problem,omitempty"`
}
