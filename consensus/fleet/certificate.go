package fleet

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/wwn"
)

// EraseCertificate records how an erase ended. It outlives its task and its machine, and never changes.
// Nodes sign it when it is asked for.
type EraseCertificate struct {
	Number  uint64           `json:"number" doc:"Certificate number, starting at 1"`
	Result  EraseResult      `json:"result" enum:"sanitized,partial,quick,none" doc:"Erase result: sanitized (the whole machine was erased), partial (data may remain), quick (only signatures were removed) or none"`
	Method  wire.EraseMethod `json:"method" doc:"Requested erase method"`
	Machine CertifiedMachine `json:"machine"`

	Erased     []CertifiedDisk `json:"erased,omitempty"`
	NotErased  []CertifiedDisk `json:"not_erased,omitempty"`
	NotReached []string        `json:"not_reached,omitempty" doc:"Storage on the machine that the erase could not reach, where data may remain"`

	TaskID       string    `json:"task_id"`
	BatchID      string    `json:"batch_id,omitempty"`
	PlanHash     string    `json:"plan_hash"`
	Image        string    `json:"image,omitempty" doc:"Image to be installed by the same task"`
	AgentVersion string    `json:"agent_version,omitempty"`
	ApprovedBy   []string  `json:"approved_by,omitempty"`
	ApprovedAt   time.Time `json:"approved_at,omitzero"`
	StartedAt    time.Time `json:"started_at"`
	EndedAt      time.Time `json:"ended_at"`

	AuditSeq  uint64 `json:"audit_seq,omitempty" doc:"Sequence number of the audit record that contains this certificate's digest"`
	AuditHash string `json:"audit_hash,omitempty"`
}

// EraseResult sums up a certificate.
type EraseResult string

// The results.
const (
	ResultSanitized EraseResult = "sanitized" // every disk was cleared or purged, and nothing was out of reach
	ResultPartial   EraseResult = "partial"   // some were, and data may remain elsewhere
	ResultQuick     EraseResult = "quick"     // signatures were removed, which sanitizes nothing
	ResultNone      EraseResult = "none"
)

// CertifiedMachine is a machine as it was when its erase ended.
type CertifiedMachine struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Vendor   string `json:"vendor,omitempty"`
	Product  string `json:"product,omitempty"`
	Serial   string `json:"serial,omitempty"`
	UUID     string `json:"uuid,omitempty"`
	AssetTag string `json:"asset_tag,omitempty"`
	MAC      string `json:"mac,omitempty"`

	FirmwareAssetTag string `json:"firmware_asset_tag,omitempty" doc:"Asset tag reported by the firmware (SMBIOS). Only present if the asset_tag field comes from a label and has a different value"`
}

// CertifiedDisk is a disk and what happened to it.
type CertifiedDisk struct {
	wire.DiskID
	Vendor    string `json:"vendor,omitempty"`
	Model     string `json:"model,omitempty"`
	Firmware  string `json:"firmware,omitempty"`
	Transport string `json:"transport,omitempty"`
	Media     string `json:"media,omitempty" enum:"magnetic,flash,raid_volume,virtual,remote"`

	Achieved    wire.EraseMethod  `json:"achieved,omitempty" doc:"Erase method achieved. Omitted if the disk was not erased"`
	Why         NotErasedReason   `json:"why,omitempty" enum:"kept_data,failed,unfinished,unverified,installed,not_in_plan,missing" doc:"Reason the disk was not erased"`
	Command     wire.EraseCommand `json:"command,omitempty" doc:"Erase command that ran"`
	InsteadOf   wire.EraseCommand `json:"instead_of,omitempty" doc:"Erase command that was tried first and failed. Only present if a fallback command was used"`
	Markers     int               `json:"markers,omitempty" doc:"Number of verification markers written before the erase and checked afterward"`
	MarkersLeft int               `json:"markers_left,omitempty"`
	Status      string            `json:"status,omitempty" doc:"Last raw status that the disk returned for its built-in erase command"`
	Problem     string            `json:"problem,omitempty"`
	LastSeen    time.Time         `json:"last_seen,omitzero" doc:"Time of the last progress report, if the erase was cancelled or interrupted"`

	LeftZeros bool `json:"left_zeros,omitempty" doc:"Whether every place of a marker read as zeros after the disk's built-in erase command. An overwrite always leaves zeros"`
}

// NotErasedReason says why a disk is not certified.
type NotErasedReason string

// The reasons.
const (
	WhyKeptData   NotErasedReason = "kept_data"
	WhyFailed     NotErasedReason = "failed"
	WhyUnfinished NotErasedReason = "unfinished"
	WhyUnverified NotErasedReason = "unverified" // "done", but not by the approved command, or without markers
	WhyInstalled  NotErasedReason = "installed"
	WhyNotInPlan  NotErasedReason = "not_in_plan"
	WhyMissing    NotErasedReason = "missing" // it went missing with data, and nobody has accepted the loss
)

// The kinds of media.
const (
	MediaMagnetic = "magnetic"
	MediaFlash    = "flash"
	MediaRAID     = "raid_volume"
	MediaVirtual  = "virtual"
	MediaRemote   = "remote"
)

// Sanitizes reports whether any disk was cleared or purged.
func (e *EraseCertificate) Sanitizes() bool {
	return e.Result == ResultSanitized || e.Result == ResultPartial
}

// Digest is what the audit record holds: the SHA-256 of the JSON without the two fields that name that record.
func (e EraseCertificate) Digest() string {
	e.AuditSeq, e.AuditHash = 0, ""
	sum := sha256.Sum256([]byte(plain.JSON(e)))
	return hex.EncodeToString(sum[:])
}

// RecordedIn reports whether r is the audit record that the certificate names, and names it in turn.
func (e *EraseCertificate) RecordedIn(r *audit.Record) bool {
	return r.Hash == e.AuditHash && r.Values()["digest"] == e.Digest()
}

// Names reports whether the word is a name or an id of the machine, a disk, the task or the batch.
func (e *EraseCertificate) Names(word string) bool {
	m := e.Machine
	names := []string{m.ID, m.Name, m.Serial, m.UUID, m.AssetTag, m.FirmwareAssetTag, m.MAC, e.TaskID, e.BatchID}
	for _, d := range slices.Concat(e.Erased, e.NotErased) {
		if wwn.Same(d.WWN, word) {
			return true
		}
		names = append(names, d.Serial, d.WWN)
	}
	return word != "" && slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, word) })
}

// Certificates returns all that are kept, oldest first.
func (s *State) Certificates() []*EraseCertificate { return slices.Clone(s.certificates) }

// Certificate by number, or nil.
func (s *State) Certificate(number uint64) *EraseCertificate {
	for _, e := range s.certificates {
		if e.Number == number {
			return e
		}
	}
	return nil
}

// CertificatesIssued counts all, also those that were dropped.
func (s *State) CertificatesIssued() uint64 {
	if len(s.certificates) == 0 {
		return 0
	}
	return s.certificates[len(s.certificates)-1].Number
}

func (s *State) restoreCertificate(e *EraseCertificate) error {
	if e.Number <= s.CertificatesIssued() {
		return fmt.Errorf("certificate %d is out of order or appears twice", e.Number)
	}
	s.certificates = append(s.certificates, e)
	s.indexCertificate(e)
	return nil
}
