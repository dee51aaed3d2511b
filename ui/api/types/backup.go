package types

import "time"

// BackupRequest asks for an encrypted backup.
type BackupRequest struct {
	Passphrase string `json:"passphrase" maxLength:"1000" doc:"One line of at least 12 characters. Leading and trailing spaces are ignored. It is not stored"`
}

// BackupStatus says when the cluster was last backed up.
type BackupStatus struct {
	Last     *Backup `json:"last,omitempty" doc:"Most recent backup. Omitted if the audit log contains no backups"`
	Recorded bool    `json:"recorded" doc:"False until every node runs a version that records backups"`
}

// Backup describes a backup that was downloaded from any node.
type Backup struct {
	At          time.Time `json:"at"`
	By          string    `json:"by"`
	Node        string    `json:"node" doc:"Name of the node that created the backup"`
	Unconfirmed bool      `json:"unconfirmed,omitempty" doc:"The node had no quorum, so recent changes may be missing"`
}
