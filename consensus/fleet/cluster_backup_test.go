package fleet

import (
	"time"

	"pgregory.net/rapid"
)

func anyBackupBody(t *rapid.T, _ *rig, _ *Machine) Body {
	return NoteBackup{ID: evenly(t, "id", "", "a", "b"), NodeID: "n1", Failed: rapid.Bool().Draw(t, "failed")}
}

// backupInLog adds a failed download to a kept log.
func backupInLog(do func(Body)) {
	note := NoteBackup{ID: "a", NodeID: "n1", By: "ana", From: "192.0.2.9", Encrypted: true, Offline: true,
		At: time.Date(2026, 3, 2, 15, 0, 0, 0, time.UTC)}
	do(note)
	note.Failed = true
	do(note)
}
