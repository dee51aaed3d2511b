package consensus

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"os"
)

// logEnd is how far the log is known to have reached. bbolt has no checksum for its tree, so a flipped bit can hide
// the newest entries, and a destroyed file says nothing about what it held. The history file keeps this record. Older
// releases drop it from that file when they start, so it is never out of date after a rollback.
type logEnd struct {
	Index uint64 `json:"index"`
	Final bool   `json:"final,omitempty"` // the node stopped cleanly, and wrote no later entry
	Sum   uint32 `json:"sum"`
}

func newLogEnd(index uint64, final bool) logEnd {
	return logEnd{Index: index, Final: final, Sum: crc32.Checksum(fmt.Append(nil, index, final), castagnoli)}
}

// startHistory replaces the history with one that says only where the log ends.
func (d *dataDir) startHistory(lastIndex uint64) error {
	b, err := json.Marshal(&past{LogEnd: newLogEnd(lastIndex, true)})
	if err != nil {
		return err
	}
	return d.write(historyFile, string(b))
}

// logEnd returns the stored record, or zero if there is no intact one.
func (d *dataDir) logEnd() logEnd {
	var stored past
	b, err := os.ReadFile(d.file(historyFile))
	if err != nil || json.Unmarshal(b, &stored) != nil {
		return logEnd{}
	}
	if stored.LogEnd != newLogEnd(stored.LogEnd.Index, stored.LogEnd.Final) {
		return logEnd{}
	}
	return stored.LogEnd
}
