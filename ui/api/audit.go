package api

import (
	"context"
	"net/http"
	"slices"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/ui/api/internal/auditfilter"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

func (s *Server) auditRoutes() {
	route(s, http.MethodGet, "/audit", 200, auth.Viewer, "List audit records, newest first", s.listAudit)
	route(s, http.MethodGet, "/audit/summary", 200, auth.Viewer, "Get audit log retention and record kinds", s.auditSummary)

	s.raw(&huma.Operation{
		OperationID: "get-audit-export", Method: http.MethodGet, Path: "/api/v1/audit/export", Tags: []string{"audit"}, DefaultStatus: 200,
		Summary:     "Export the audit log, oldest first, one JSON document per line",
		Description: "Each record contains the hash of the previous record. Use lpmos audit verify to check the chain.",
		Parameters: []*huma.Param{{Name: "stored", In: "query", Schema: &huma.Schema{Type: huma.TypeBoolean},
			Description: "Omit the display text from records that have a kind, so that each line contains only the hashed data and its hash"}},
		Responses: map[string]*huma.Response{"200": {Description: "Audit records",
			Content: map[string]*huma.MediaType{"application/x-ndjson": {Schema: &huma.Schema{Type: huma.TypeString}}}}},
	}, auth.Viewer, func(ctx huma.Context) {
		_, w := humago.Unwrap(ctx)
		s.exportAudit(w, ctx.Query("stored") == "true")
	})
}

func (s *Server) auditSummary(context.Context, *nothing) (*struct{ Body types.AuditSummary }, error) {
	summary := types.AuditSummary{Kinds: audit.Kinds()}
	s.cfg.Cluster.View(func(st *fleet.State) { summary.AuditExtent = st.AuditExtent() })
	return &struct{ Body types.AuditSummary }{summary}, nil
}

func (s *Server) listAudit(_ context.Context, in *auditfilter.Filter) (*struct{ Body types.AuditList }, error) {
	if err := in.Check(); err != nil {
		return nil, err
	}
	var records []*audit.Record
	var machine *fleet.Machine
	s.cfg.Cluster.View(func(st *fleet.State) {
		records = st.AuditTrail()
		if in.Machine != "" {
			machine, _ = findMachine(st, in.Machine) // the audit outlives machines
		}
	})
	records = slices.DeleteFunc(records, func(r *audit.Record) bool { return !in.Keeps(r, machine) })
	if in.Fold {
		records = foldBatches(records)
	}
	list := types.AuditList{Audit: []audit.Record{}}
	for _, r := range slices.Backward(records) {
		if in.Before != 0 && r.Seq >= in.Before {
			continue
		}
		if len(list.Audit) == in.Limit {
			list.NextBefore = list.Audit[in.Limit-1].Seq
			break
		}
		list.Audit = append(list.Audit, r.Worded())
	}
	return &struct{ Body types.AuditList }{list}, nil
}

// foldBatches keeps the approvals of each batch. Those of single tasks count once for each approver. Of a batch without
// approvals, it keeps the newest record about the batch as a whole, or else its first.
func foldBatches(oldestFirst []*audit.Record) []*audit.Record {
	type approver struct{ batch, name string }
	approvals, others := map[approver]*audit.Record{}, map[string]*audit.Record{}
	isApproved := map[string]bool{}
	for _, r := range oldestFirst {
		by, isAboutBatch := approver{r.Batch, r.By}, r.Machine == "" && r.Task == ""
		switch {
		case r.Kind == "batch.approved", r.Kind == "task.approved" && approvals[by] == nil:
			approvals[by] = r
			isApproved[r.Batch] = true
		case others[r.Batch] == nil, isAboutBatch:
			others[r.Batch] = r
		}
	}
	return slices.DeleteFunc(oldestFirst, func(r *audit.Record) bool {
		switch {
		case r.Batch == "", r.Kind == "batch.approved":
			return false
		case isApproved[r.Batch]:
			return approvals[approver{r.Batch, r.By}] != r
		}
		return others[r.Batch] != r
	})
}
