package types

import (
	"encoding/json"
	"maps"
	"net/http"
)

// Problem is an RFC 9457 error.
type Problem struct {
	Type   string       `json:"type" doc:"Always about:blank"`
	Title  string       `json:"title"`
	Status int          `json:"status"`
	Detail string       `json:"detail" doc:"What happened, in a sentence"`
	Errors []FieldError `json:"errors,omitempty" doc:"The fields at fault"`
	// Changed comes with 412: what is different from what was approved.
	Changed []string `json:"changed,omitempty" doc:"With 412: what has changed since it was reviewed"`
	TaskID  string   `json:"task_id,omitempty" doc:"With 409 from POST /tasks: the open task that the machine already has"`

	Columns []HostColumn `json:"columns,omitempty" doc:"With 400 from POST /machines/import: the list's columns, if mapping them may help"`
	Reason  string       `json:"reason,omitempty" doc:"With columns, if the detail goes on to advise the command line's --column: the detail without that advice"`

	PrepareFlags []string `json:"prepare_flags,omitempty" doc:"The flags of lpmos image prepare that the detail advises"`

	Header http.Header `json:"-"` // sent with it; nil for none
}

// FieldError names a field at fault.
type FieldError struct {
	Location string `json:"location" doc:"Such as body.network_config.hostname"`
	Message  string `json:"message"`
	Value    any    `json:"value,omitempty"`

	Line int `json:"-"` // of the field's text, if the message names one
}

// NewProblem returns a problem with a status and a detail.
func NewProblem(status int, detail string) *Problem {
	return &Problem{Type: "about:blank", Title: http.StatusText(status), Status: status, Detail: detail}
}

// Error is the detail.
func (p *Problem) Error() string { return p.Detail }

// GetStatus is the HTTP status.
func (p *Problem) GetStatus() int { return p.Status }

// ContentType is RFC 9457's.
func (p *Problem) ContentType(string) string { return "application/problem+json" }

// GetHeaders are the headers that go with it.
func (p *Problem) GetHeaders() http.Header { return p.Header }

// WriteTo answers a request with the problem.
func (p *Problem) WriteTo(w http.ResponseWriter) {
	maps.Copy(w.Header(), p.Header)
	w.Header().Set("Content-Type", p.ContentType(""))
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(p.Status)
	_ = json.NewEncoder(w).Encode(p) // fails only if the client has gone
}
