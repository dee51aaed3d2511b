package audit

import (
	"encoding/json"
	"slices"
	"strings"
	"time"
)

// Record says who did what. From LevelConsent on it is stored as a kind and its arguments, and
// Worded makes the sentence. An older record has a sentence and no kind.
//
// Empty fields are omitted, so fields can be added. chain.go says how records are hashed.
type Record struct {
	Index   uint64          `json:"index"`
	At      time.Time       `json:"at"`
	By      string          `json:"by,omitempty"` // the user; empty when a node or machine did it
	What    string          `json:"what,omitempty" required:"true" doc:"Human-readable description. If the record has a kind, the wording may change in later versions"`
	Kind    string          `json:"kind,omitempty" doc:"Event kind, such as user.created. Omitted in records written by older versions"`
	Args    json.RawMessage `json:"args,omitempty" doc:"Named arguments of the event, which depend on its kind"`
	Node    string          `json:"node,omitempty"`    // id
	Machine string          `json:"machine,omitempty"` // id
	Task    string          `json:"task,omitempty"`    // id

	Seq      uint64   `json:"seq,omitempty"`    // counts from 1
	From     string   `json:"from,omitempty"`   // the client's address, or "socket"
	User     string   `json:"user,omitempty"`   // the name of the user it was done to
	Serial   string   `json:"serial,omitempty"` // of the machine
	Disks    []string `json:"disks,omitempty"`  // serial, else WWN, of those that are erased
	PlanHash string   `json:"plan_hash,omitempty"`
	Image    string   `json:"image,omitempty"`  // digest
	Result   string   `json:"result,omitempty"` // the task's resulting status, or the outcome
	Batch    string   `json:"batch,omitempty"`  // id
	Anchor   string   `json:"anchor,omitempty" doc:"Hash of the nearest earlier long-retention record, used to verify the hash chain after the records in between are deleted"`
	Prev     string   `json:"prev,omitempty"`
	Hash     string   `json:"hash,omitempty"` // must stay the last field
}

// Lasting reports whether the record has the allowance that installs and power do not use up. So has
// every record from before LevelConsent: it has no anchor, so it could not be verified across a gap.
func (r *Record) Lasting() bool {
	if r.Anchor == "" {
		return true
	}
	subject, _, _ := strings.Cut(r.Kind, ".")
	return slices.Contains(lastingSubjects, subject)
}
