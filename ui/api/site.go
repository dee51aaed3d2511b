package api

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"reflect"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/internal/openapi"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/site"
)

type applySiteIn struct {
	DryRun      bool   `query:"dry_run" doc:"Preview the changes without applying them"`
	Prune       bool   `query:"prune" doc:"Remove objects that are not in the site configuration. Only affects object types that the configuration includes"`
	RunID       string `query:"run_id" maxLength:"64" doc:"Caller-defined ID that identifies this run in GET /site/run"`
	Partial     bool   `query:"partial" doc:"With dry_run, skip BMC settings and webhooks, and preview changes that only an admin can apply"`
	RefuseRisky bool   `query:"refuse_risky" doc:"Fail with status 409 if any change has cautions, even in a dry run"`
	AllowRisky  bool   `query:"allow_risky" doc:"Apply changes that have cautions. Otherwise the request fails with status 409 and changes nothing"`
	RisksHash   string `query:"risks_hash" maxLength:"64" doc:"The risks_hash of a dry run. Like allow_risky, but only if the cautions are still the same"`
	RawBody     []byte `contentType:"application/octet-stream"`
}

// Resolve lifts the time limits: thousands of machines take longer than other requests.
func (*applySiteIn) Resolve(ctx huma.Context) []error { return (&slowRequest[nothing]{}).Resolve(ctx) }

// maxSiteBody leaves room for aliases and referenced texts, which arrive written out.
const maxSiteBody = 4 * site.MaxBytes

func (s *Server) siteRoutes() {
	route(s, http.MethodGet, "/site", 200, auth.Admin, "Export the site configuration as YAML", s.exportSite)
	route(s, http.MethodGet, "/site/run", 200, auth.Operator, "Get the progress of the latest site apply", s.getSiteRun)

	turn := make(chan struct{}, 1) // among this node's requests; the log orders those of different nodes
	op := huma.Operation{
		OperationID: "post-site-apply", Method: http.MethodPost, Path: "/api/v1/site/apply", Tags: []string{"site"},
		Summary: "Apply a site configuration",
		Description: "The body is the site configuration as JSON, with the values of file and environment variable references filled in where available. It is fully validated first, " +
			"and each error is listed in the errors field. A dry run lists required imports in the needs field.",
		MaxBodyBytes: maxSiteBody, BodyReadTimeout: 2 * time.Minute,
	}
	openapi.DescribeNeed(&op, auth.Operator)
	s.mux.Need(op.Method+" "+op.Path, auth.Operator)
	huma.Register(s.api, op, func(ctx context.Context, in *applySiteIn) (*struct{ Body types.SiteReport }, error) {
		select {
		case turn <- struct{}{}:
			defer func() { <-turn }()
		case <-ctx.Done():
			return nil, s.problem(ctx.Err())
		}
		report, err := s.applySite(ctx, in)
		if err != nil {
			return nil, s.problem(err)
		}
		return &struct{ Body types.SiteReport }{report}, nil
	})
}

// applySite tries the whole site on a copy of the state, and then gives the cluster the very commands
// that passed.
func (s *Server) applySite(ctx context.Context, in *applySiteIn) (types.SiteReport, error) {
	var want site.Site
	body := json.NewDecoder(bytes.NewReader(in.RawBody))
	body.DisallowUnknownFields()
	if err := body.Decode(&want); err != nil {
		return types.SiteReport{}, types.NewProblem(http.StatusBadRequest, "invalid site configuration JSON: "+clip(err.Error()))
	}
	if reflect.ValueOf(want).IsZero() {
		return types.SiteReport{}, types.NewProblem(http.StatusBadRequest, "the site configuration is empty; use GET /site to export a starting point")
	}
	if in.Partial && !in.DryRun {
		return types.SiteReport{}, types.NewProblem(http.StatusBadRequest, "partial requires dry_run")
	}
	for {
		before, err := s.awaitOtherSites(ctx)
		if err != nil {
			return types.SiteReport{}, err
		}
		plan := s.newSitePlan(ctx, before, &want, in)
		if err := plan.make(); err != nil {
			return types.SiteReport{}, err
		}
		if err := plan.checkRisks(in); err != nil {
			return types.SiteReport{}, err
		}
		report := plan.report
		report.DryRun = in.DryRun
		if in.DryRun || len(report.Changes) == 0 {
			return report, nil
		}
		if len(report.Needs) > 0 {
			return types.SiteReport{}, types.NewProblem(http.StatusConflict, report.Needs[0].Path+" must be imported first; use a dry run to list all required imports")
		}
		run, err := s.beginSite(ctx, plan, in.RunID)
		if fleet.ErrorCode(err) == fleet.Precondition {
			continue // another node was faster, so the differences are others now
		}
		if err != nil {
			return types.SiteReport{}, err
		}
		// A caller who goes away is no reason to leave half a site.
		return report, s.commitSite(context.WithoutCancel(ctx), plan.trial, run)
	}
}
