package fleet

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// NoteBackup records the download of a backup in the audit. It is proposed before the first byte is sent, and
// again with Failed if the download does not complete.
//
// A node without quorum proposes it later, so it carries its own user and time.
type NoteBackup struct {
	ID        string // the same in both records of a download
	NodeID    string
	By, From  string
	At        time.Time
	Encrypted bool // by the node; lpmos backup encrypts on the client
	Offline   bool // the node had no quorum
	Failed    bool
}

func (b NoteBackup) apply(s *State, c Command) (any, error) {
	if b.ID == "" {
		return nil, invalid("id", "a backup ID is required")
	}
	node := s.nodeName(b.NodeID)
	fact := audit.Fact{Kind: "cluster.backup_downloaded",
		Args: audit.Args{"id": b.ID, "node": node, "at": b.At.UTC(), "encrypted": b.Encrypted, "offline": b.Offline}}
	if b.Failed {
		fact = audit.Fact{Kind: "cluster.backup_failed", Args: audit.Args{"id": b.ID, "node": node}}
	}
	s.record(c, audit.Record{By: b.By, From: b.From, Node: b.NodeID}, fact)
	return nil, nil
}
