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
	Erased    int                    `json:"erased" doc:"Disks"`
	NotErased int                    `json:"not_erased" doc:"Disks"`
	TaskID    string                 `json:"task_id"`
	EndedAt   time.Time              `json:"ended_at"`
	Forgotten bool                   `json:"forgotten,omitempty" doc:"The machine is no longer in the fleet"`
	UsedSince bool                   `json:"used_since,omitempty" doc:"The machine was installed afterwards, wholly or in part"`
	Caveat    *fleet.Caveat          `json:"caveat,omitempty" doc:"Why it may not be true of the disks now; the gravest reason, if there are several"`
	Warning   string                 `json:"warning,omitempty" doc:"The caveat in words"`
}

// CertificateList has the newest first.
type CertificateList struct {
	Certificates []CertificateSummary `json:"certificates"`
	NextBefore   uint64               `json:"next_before,omitempty" doc:"Pass as before to get older ones; absent on the last page"`
	Ambiguous    bool                 `json:"ambiguous,omitempty" doc:"What was searched for names more than one machine, now or in the past"`
	Kept         int                  `json:"kept" doc:"How many the cluster has, whatever was searched for"`
	Limit        int                  `json:"limit" doc:"How many it keeps at most"`
	Dropped      uint64               `json:"dropped" doc:"How many have made room for newer ones"`
}
