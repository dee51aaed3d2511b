package types

import "time"

// BackupRequest asks for an encrypted backup.
type BackupRequest struct {
	Passphrase string `json:"passphrase" maxLength:"1000" doc:"Passphrase to encrypt the backup with: one line of at least 12 characters. Leading and trailing spaces are ignored. The passphrase is not stored"`
}

// BackupStatus says when the cluster was last backed up.
type BackupStatus struct {
	Last     *Backup `json:"last,omitempty" doc:"Most recent successful backup. Omitted if there is none"`
	Recorded bool    `json:"recorded" doc:"Whether backups are recorded in the audit log. False until every node runs a version that supports this"`

	AgeSeconds *int64 `json:"age_seconds,omitempty" doc:"Age of the last backup. Omitted if there is none"`

	NewRecoveryKeys int `json:"new_recovery_keys,omitempty" doc:"Number of recovery keys that are newer than the last backup made with quorum"`
}

// Backup describes a backup that was downloaded from any node.
type Backup struct {
	At          time.Time `json:"at"`
	By          string    `json:"by"`
	Node        string    `json:"node" doc:"Name of the node that created the backup"`
	Unconfirmed bool      `json:"unconfirmed,omitempty" doc:"Whether the backup was created without quorum, in which case it may lack recent changes"`
}
