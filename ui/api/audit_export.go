package api

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// AuditLine is a line of an export. The sentence of a record with a kind follows the record's hash, which
// does not cover it. So every line is hashed up to its hash, whatever its age.
type AuditLine struct {
	audit.Record
	What string `json:"what"`
	// WhatHash shows an edit of the sentence, even to a version that words the record differently.
	WhatHash string `json:"what_hash"`
}

func sentenceHash(recordHash, sentence string) string {
	sum := sha256.Sum256([]byte(recordHash + sentence))
	return hex.EncodeToString(sum[:])
}

// Stored returns the record of a line that was read, with the sentence that the line gives it, if any.
func (l *AuditLine) Stored() (*audit.Record, error) {
	r := l.Record
	r.What = l.What
	isWorded := r.Kind != "" && l.What != ""
	if (isWorded || l.WhatHash != "") && l.WhatHash != sentenceHash(r.Hash, l.What) {
		return nil, fmt.Errorf("the audit is broken at record %d (%.100q): it has been altered", r.Seq, l.What)
	}
	return &r, nil
}

// exportAudit writes all records. With asStored, those that have a kind get no sentence.
func (s *Server) exportAudit(w http.ResponseWriter, asStored bool) {
	var all []*audit.Record
	s.cfg.Cluster.View(func(st *fleet.State) { all = st.AuditTrail() })
	h := w.Header()
	h.Set("Content-Type", "application/x-ndjson")
	h.Set("Content-Disposition", `attachment; filename="lpmos-`+s.cfg.Now().UTC().Format("20060102-150405")+`-audit.ndjson"`)
	enc := json.NewEncoder(w)
	for _, r := range all {
		var line any = r
		if r.Kind != "" && !asStored {
			what := r.Sentence()
			line = AuditLine{Record: *r, What: what, WhatHash: sentenceHash(r.Hash, what)}
		}
		if enc.Encode(line) != nil {
			return // the client has gone
		}
	}
}
