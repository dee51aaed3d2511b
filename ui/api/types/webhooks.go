package types

import "github.com/lpmos/lpmos/consensus/fleet"

// Webhook is a URL that is sent changes.
type Webhook struct {
	Name    string   `json:"name"`
	Host    string   `json:"host" doc:"The rest of the URL is not shown, because it may hold a token"`
	Waiting int      `json:"waiting" doc:"Changes that it has yet to receive"`
	Missed  uint64   `json:"missed" doc:"Changes that were dropped because too many were waiting, whether they were chosen or not"`
	Problem string   `json:"problem,omitempty" doc:"Why the last delivery failed. In the answer to a PUT, why this node will refuse to deliver"`
	Secret  string   `json:"secret,omitempty" doc:"Verifies the signatures; shown only when the webhook is set"`
	Events  []string `json:"events,omitempty" doc:"What it is sent; absent if it is sent everything"`
}

// WebhookList is the answer to GET /webhooks.
type WebhookList struct {
	Webhooks []Webhook `json:"webhooks"`
}

// WebhookTarget is the body of PUT /webhooks/{name}.
type WebhookTarget struct {
	URL    string   `json:"url" maxLength:"2000"`
	Events []string `json:"events,omitempty" doc:"As in PATCH. Without it a new webhook is sent everything, and one that exists keeps its choice"`
}

// WebhookChange is the body of PATCH /webhooks/{name}.
type WebhookChange struct {
	Events []string `json:"events" doc:"1 to 64 of: a group or a type from GET /webhook-events, or audit:KIND; SUBJECT.* stands for all types or kinds of a subject. Or the one word all"`
}

// WebhookEvents is what a webhook can choose from.
type WebhookEvents struct {
	Groups     []fleet.EventGroup `json:"groups"`
	Types      []string           `json:"types"`
	AuditKinds []string           `json:"audit_kinds" doc:"Each is chosen as audit:KIND"`
}

// WebhookTest is what came of a test. It never holds the body of the receiver's answer.
type WebhookTest struct {
	Delivered bool   `json:"delivered"`
	Host      string `json:"host"`
	Node      string `json:"node" doc:"The node that sent the test. Changes are sent by the leader"`
	Status    int    `json:"status,omitempty" doc:"Of the receiver's answer, if there was one"`
	Problem   string `json:"problem,omitempty"`
}
