package types

import (
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// AuditList is what people and nodes have done, the newest first.
type AuditList struct {
	Audit      []audit.Record `json:"audit"`
	NextBefore uint64         `json:"next_before,omitempty" doc:"To get older records, send this value in the before parameter. Omitted on the last page"`
}

// AuditSummary says how much of the audit is kept, and which kinds of records there are.
type AuditSummary struct {
	fleet.AuditExtent
	Kinds []string `json:"kinds" doc:"All record kinds, in the form SUBJECT.ACTION"`
}
