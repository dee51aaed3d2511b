package journey

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// digestWithoutBackups leaves out what taking a backup adds to the state: the audit records of backups after the
// given index, the list of applied commands, and the queue of webhooks.
func digestWithoutBackups(state *fleet.State, after uint64) (string, error) {
	if state.Level() < fleet.LevelOf(fleet.NoteBackup{}) {
		return state.Snapshot().Digest(), nil
	}
	var snapshot bytes.Buffer
	if err := state.Snapshot().Write(&snapshot); err != nil {
		return "", err
	}
	first, records, _ := strings.Cut(snapshot.String(), "\n")
	var kept []string
	for line := range strings.Lines(records) {
		var record struct {
			Kind  string
			Value struct {
				Kind  string
				Index uint64
			}
		}
		if err := json.Unmarshal([]byte(line), &record); err != nil {
			return "", err
		}
		laterBackup := record.Value.Kind == "cluster.backup_downloaded" && record.Value.Index > after
		if !laterBackup && record.Kind != "done" && record.Kind != "change" {
			kept = append(kept, line)
		}
	}
	var header map[string]any
	if err := json.Unmarshal([]byte(first), &header); err != nil {
		return "", err
	}
	header["records"] = len(kept)
	snapshot.Reset()
	if err := json.NewEncoder(&snapshot).Encode(header); err != nil {
		return "", err
	}
	snapshot.WriteString(strings.Join(kept, ""))
	rest, err := fleet.Restore(&snapshot)
	if err != nil {
		return "", err
	}
	return rest.Snapshot().Digest(), nil
}
