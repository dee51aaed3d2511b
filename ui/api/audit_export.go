package api

import (
	"encoding/json"
	"net/http"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/ui/api/types"
)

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
			line = types.AuditLine{Record: *r, What: what, WhatHash: types.SentenceHash(r.Hash, what)}
		}
		if enc.Encode(line) != nil {
			return // the client has gone
		}
	}
}
