package types

import "time"

// BackupRequest asks for an encrypted backup.
type BackupRequest struct {
	Passphrase string `json:"passphrase" maxLength:"1000" doc:"Passphrase to encrypt the backup with: one line of at least 12 characters. Leading and trailing spaces are ignored. The passphrase is not stored"`
}

// BackupStatus says when the cluster was last backed up.
type BackupStatus struct {
	Last     *Backup `json:"last,omitempty" doc:"Most recent successful backup. Omitted if there is none"`
	Recorded bool    `json:"recorded" doc:"Whether backups are recorded in the audit log. Always true"`

	AgeSeconds *int64 `json:"age_seconds,omitempty" doc:"Age of the last backup. Omitted if there is none"`

	NewRecoveryKeys int `json:"new_recovery_keys,omitempty" doc:"Number of recovery keys that are newer than the last backup made with quorum"`

	ScheduleProblem string       `json:"schedule_problem,omitempty" doc:"Problem that the last scheduled backup reported to this node"`
	LostChanges     *LostChanges `json:"lost_changes,omitempty" doc:"Most recent restore or recovery, if it was in the last 14 days"`
}

// LostChanges is a restore or a recovery, which returned the cluster to an older state.
type LostChanges struct {
	At     time.Time `json:"at"`
	Reason string    `json:"reason"`
}

// BackupIDHeader has the ID of a backup download, if the download was recorded.
const BackupIDHeader = "Lpmos-Backup-Id"

// BackupFailure reports a download that the client could not save.
type BackupFailure struct {
	ID string `json:"id" minLength:"1" maxLength:"64" doc:"Value of the download's Lpmos-Backup-Id header"`
}

// ScheduledBackup is the result of a scheduled backup.
type ScheduledBackup struct {
	Problem string `json:"problem" maxLength:"2000" doc:"What needs attention. Empty if all is well"`
}

// Backup describes a backup that was downloaded from any node.
type Backup struct {
	At          time.Time `json:"at"`
	By          string    `json:"by"`
	Node        string    `json:"node" doc:"Name of the node that created the backup"`
	Unconfirmed bool      `json:"unconfirmed,omitempty" doc:"Whether the backup was created without quorum, in which case it may lack recent changes"`
}
