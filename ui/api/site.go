package api

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/site"
)

type applySiteIn struct {
	DryRun  bool   `query:"dry_run" doc:"Only say what would change"`
	Prune   bool   `query:"prune" doc:"Remove the objects that the site does not have, of the kinds that it mentions"`
	RawBody []byte `contentType:"application/octet-stream"`
}

// Resolve lifts the time limits: thousands of machines take longer than other requests.
func (*applySiteIn) Resolve(ctx huma.Context) []error { return (&slowRequest[nothing]{}).Resolve(ctx) }

// maxSiteBody leaves room for aliases and referenced texts, which arrive written out.
const maxSiteBody = 4 * site.MaxBytes

func (s *Server) siteRoutes() {
	route(s, http.MethodGet, "/site", 200, auth.Admin, "Export the site as YAML", s.exportSite)

	turn := make(chan struct{}, 1) // two sites would undo each other
	op := huma.Operation{
		OperationID: "post-site-apply", Method: http.MethodPost, Path: "/api/v1/site/apply", Tags: []string{"site"},
		Summary: "Make the cluster as a site says",
		Description: "The body is the site as JSON, with a value in each reference that is at hand. All of it is checked first, " +
			"and each mistake is an entry of errors. A dry run lists under needs what has to be imported beforehand.",
		MaxBodyBytes: maxSiteBody, BodyReadTimeout: 2 * time.Minute,
	}
	describeNeed(&op, auth.Operator)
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
		return types.SiteReport{}, types.NewProblem(http.StatusBadRequest, "the body is not a site as JSON: "+clip(err.Error()))
	}
	if reflect.ValueOf(want).IsZero() {
		return types.SiteReport{}, types.NewProblem(http.StatusBadRequest, "the site is empty; GET /site gives one to begin with")
	}
	if err := s.checkLevel("apply a site"); err != nil {
		return types.SiteReport{}, err
	}
	plan := s.newSitePlan(ctx, &want, in.Prune)
	if err := plan.make(); err != nil {
		return types.SiteReport{}, err
	}
	report := plan.report
	report.DryRun = in.DryRun
	if in.DryRun || len(report.Changes) == 0 {
		return report, nil
	}
	if len(report.Needs) > 0 {
		return types.SiteReport{}, types.NewProblem(http.StatusConflict, report.Needs[0].Path+" has to be imported first; a dry run lists all that is needed")
	}
	return report, s.commitSite(ctx, plan.trial)
}

func (s *Server) commitSite(ctx context.Context, tried *trial) error {
	steps := stepsOf(tried.commands)
	for i, step := range steps {
		err := s.commitStep(ctx, step)
		if err != nil {
			p := s.problem(err)
			p.Errors = nil // they are not about the site's paths
			p.Detail = fmt.Sprintf("stopped at step %d of %d; the steps before it are done, and applying the site again does the rest: %s",
				i+1, len(steps), p.Detail)
			return p
		}
	}
	for _, digest := range tried.released {
		if err := s.release(digest); err != nil {
			return err
		}
	}
	return nil
}

// stepsOf joins the protections that follow each other into one step. There is a command for each machine,
// and a follower that waited for every one of them would take minutes for a large site.
func stepsOf(commands []fleet.Body) (steps [][]fleet.Body) {
	followsProtection := false
	for _, command := range commands {
		_, isProtection := command.(fleet.ProtectMachine)
		if !isProtection || !followsProtection {
			steps = append(steps, nil)
		}
		last := len(steps) - 1
		steps[last] = append(steps[last], command)
		followsProtection = isProtection
	}
	return steps
}

// commitStep proposes commands whose order does not matter.
func (s *Server) commitStep(ctx context.Context, commands []fleet.Body) error {
	const atOnce = 32
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(atOnce)
	for _, command := range commands {
		group.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			answer, err := s.cfg.Cluster.Propose(ctx, command)
			edited, _ := answer.([]fleet.EditResult)
			for _, r := range edited {
				if r.Refusal != nil { // somebody has changed the machine since the trial
					return r.Refusal
				}
			}
			return err
		})
	}
	return group.Wait()
}
