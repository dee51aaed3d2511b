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
	Detail string       `json:"detail" doc:"Human-readable error message"`
	Errors []FieldError `json:"errors,omitempty" doc:"Errors for individual fields"`
	// Changed comes with 412: what is different from what was approved.
	Changed []string `json:"changed,omitempty" doc:"In a 412 response, what changed since the plan was reviewed"`
	TaskID  string   `json:"task_id,omitempty" doc:"For 409 responses from POST /tasks, the ID of the machine's open task"`

	Columns []HostColumn `json:"columns,omitempty" doc:"Host list columns. Included in a 400 response from POST /machines/import if a column mapping may fix the error"`
	Reason  string       `json:"reason,omitempty" doc:"Error message without its advice for the CLI, such as the --column flag or the suggested command. Only returned for some errors whose detail field includes such advice"`

	PrepareFlags []string `json:"prepare_flags,omitempty" doc:"Flags for lpmos image prepare that the error message recommends"`

	ErrorInfo

	Header http.Header `json:"-"` // sent with it; nil for none
}

// FieldError names a field at fault.
type FieldError struct {
	Location string `json:"location" doc:"Path of the invalid field, such as body.network_config.hostname"`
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

// PreconditionLocation is the location of the error in a 412 response to If-Match or If-None-Match.
const PreconditionLocation = "precondition"
