package api

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/auth"
)

// AuditList is what people and nodes have done, the newest first.
type AuditList struct {
	Audit      []fleet.AuditRecord `json:"audit"`
	NextBefore uint64              `json:"next_before,omitempty" doc:"Pass as before to get older records; absent on the last page"`
}

type listAuditIn struct {
	Limit   int    `query:"limit" minimum:"1" maximum:"10000" default:"200"`
	By      string `query:"by" maxLength:"256" doc:"The name of the person who acted"`
	Machine string `query:"machine" maxLength:"256" doc:"An ID, name, MAC or serial; a forgotten machine is found by ID, serial or the name it had"`
	Batch   string `query:"batch" maxLength:"64"`
	Words   string `query:"q" maxLength:"256" doc:"Words that must all occur in the sentence, the serials, the IDs or the client's address"`
	Before  uint64 `query:"before" doc:"Only records with a lower seq"`
	Fold    bool   `query:"fold" doc:"Only one record of each batch"`
}

func (s *Server) auditRoutes() {
	route(s, http.MethodGet, "/audit", 200, auth.Viewer, "List audit records, newest first", s.listAudit)

	s.raw(&huma.Operation{
		OperationID: "get-audit-export", Method: http.MethodGet, Path: "/api/v1/audit/export", Tags: []string{"audit"}, DefaultStatus: 200,
		Summary:     "Export the audit, oldest first, one JSON document per line",
		Description: "Each record holds the hash of the one before it; lpmos audit verify checks them.",
		Responses: map[string]*huma.Response{"200": {Description: "The records",
			Content: map[string]*huma.MediaType{"application/x-ndjson": {Schema: &huma.Schema{Type: huma.TypeString}}}}},
	}, auth.Viewer, func(ctx huma.Context) {
		_, w := humago.Unwrap(ctx)
		s.exportAudit(w)
	})
}

func (s *Server) listAudit(_ context.Context, in *listAuditIn) (*struct{ Body AuditList }, error) {
	var records []*fleet.AuditRecord
	var machine *fleet.Machine
	s.cfg.Cluster.View(func(st *fleet.State) {
		records = st.AuditTrail()
		if in.Machine != "" {
			machine, _ = findMachine(st, in.Machine) // the audit outlives machines
		}
	})
	words := strings.Fields(strings.ToLower(in.Words))
	records = slices.DeleteFunc(records, func(r *fleet.AuditRecord) bool {
		return in.By != "" && !strings.EqualFold(r.By, in.By) ||
			in.Batch != "" && r.Batch != in.Batch ||
			in.Machine != "" && !auditIsAbout(r, machine, in.Machine) ||
			len(words) > 0 && !auditMentions(r, words)
	})
	if in.Fold {
		records = foldBatches(records)
	}
	list := AuditList{Audit: []fleet.AuditRecord{}}
	for _, r := range slices.Backward(records) {
		if in.Before != 0 && r.Seq >= in.Before {
			continue
		}
		if len(list.Audit) == in.Limit {
			list.NextBefore = list.Audit[in.Limit-1].Seq
			break
		}
		list.Audit = append(list.Audit, *r)
	}
	return &struct{ Body AuditList }{list}, nil
}

// auditIsAbout reports whether a record is about m, which may be nil, or about a machine that went by
// this key at the time.
func auditIsAbout(r *fleet.AuditRecord, m *fleet.Machine, key string) bool {
	if m != nil && r.Machine == m.ID || r.Machine == key || strings.EqualFold(r.Serial, key) {
		return true
	}
	if r.Machine == "" && r.Task == "" {
		return false
	}
	for word := range strings.FieldsSeq(r.What) {
		if strings.EqualFold(strings.Trim(word, "(),:;"), key) {
			return true
		}
	}
	return false
}

// auditMentions reports whether a record contains all of the lower-case words.
func auditMentions(r *fleet.AuditRecord, words []string) bool {
	fields := append([]string{r.What, r.By, r.From, r.User, r.Serial, r.Machine, r.Task, r.Batch}, r.Disks...)
	text := strings.ToLower(strings.Join(fields, " "))
	return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(text, w) })
}

// foldBatches keeps one record of each batch: the newest about the batch as a whole, or else its first.
func foldBatches(oldestFirst []*fleet.AuditRecord) []*fleet.AuditRecord {
	kept := map[string]*fleet.AuditRecord{}
	for _, r := range oldestFirst {
		if kept[r.Batch] == nil || r.Machine == "" && r.Task == "" {
			kept[r.Batch] = r
		}
	}
	return slices.DeleteFunc(oldestFirst, func(r *fleet.AuditRecord) bool { return r.Batch != "" && kept[r.Batch] != r })
}

func (s *Server) exportAudit(w http.ResponseWriter) {
	var all []*fleet.AuditRecord
	s.cfg.Cluster.View(func(st *fleet.State) { all = st.AuditTrail() })
	h := w.Header()
	h.Set("Content-Type", "application/x-ndjson")
	h.Set("Content-Disposition", `attachment; filename="lpmos-`+s.cfg.Now().UTC().Format("20060102-150405")+`-audit.ndjson"`)
	enc := json.NewEncoder(w)
	for _, r := range all {
		if enc.Encode(r) != nil {
			return // the client has gone
		}
	}
}
