package types

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// CertificateSummary is a line of the list of certificates. It is not signed.
type CertificateSummary struct {
	Number    uint64                 `json:"number"`
	Result    fleet.EraseResult      `json:"result" enum:"sanitized,partial,quick,none"`
	Title     string                 `json:"title"`
	Statement string                 `json:"statement"`
	Method    wire.EraseMethod       `json:"method"`
	Machine   fleet.CertifiedMachine `json:"machine"`
	Erased    int                    `json:"erased" doc:"Number of disks erased"`
	NotErased int                    `json:"not_erased" doc:"Number of disks not erased"`
	TaskID    string                 `json:"task_id"`
	EndedAt   time.Time              `json:"ended_at"`
	Forgotten bool                   `json:"forgotten,omitempty" doc:"The machine is no longer in the fleet"`
	UsedSince bool                   `json:"used_since,omitempty" doc:"Whether the machine was fully or partially installed after the erase"`
	Caveat    *fleet.Caveat          `json:"caveat,omitempty" doc:"Most serious reason why the certificate may no longer reflect the state of the disks"`
	Warning   string                 `json:"warning,omitempty" doc:"Human-readable warning that the certificate may no longer reflect the state of the disks"`
}

// CertificateList has the newest first.
type CertificateList struct {
	Certificates []CertificateSummary `json:"certificates"`
	NextBefore   uint64               `json:"next_before,omitempty" doc:"To get older certificates, send this value in the before parameter. Omitted on the last page"`
	Ambiguous    bool                 `json:"ambiguous,omitempty" doc:"Whether the search term matches more than one current or former machine"`
	Kept         int                  `json:"kept" doc:"Total number of stored certificates, regardless of the search"`
	Limit        int                  `json:"limit" doc:"Maximum number of stored certificates"`
	Dropped      uint64               `json:"dropped" doc:"Number of old certificates deleted to stay within the limit"`
}
