package api

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// siteSilence is how long a run may take no step before another takes its place. It outlasts an election. If the
// run was only slow, the log refuses its further steps.
const siteSilence = 20 * time.Second

func (s *Server) getSiteRun(context.Context, *nothing) (*struct{ Body types.SiteRun }, error) {
	var run fleet.SiteRun
	s.cfg.Cluster.View(func(st *fleet.State) { run = st.SiteRun() })
	return &struct{ Body types.SiteRun }{types.SiteRun{ID: run.ID, By: run.By, Steps: run.Steps, Done: run.Done, At: run.At, Stopped: run.Stopped}}, nil
}

// awaitOtherSites returns a copy of the state once no other node is applying a site. The caller has this node's
// turn, so an open run of this node is left over from a failure.
func (s *Server) awaitOtherSites(ctx context.Context) (*fleet.State, error) {
	self := s.cfg.Cluster.ID()
	var watched fleet.SiteRun
	var watchedSince time.Time // for a run whose node's clock is ahead
	for {
		var settled *fleet.State
		now := s.cfg.Now()
		s.cfg.Cluster.View(func(st *fleet.State) {
			run := st.SiteRun()
			if run.Number != watched.Number || run.Done != watched.Done {
				watched, watchedSince = run, time.Now()
			}
			if !run.Open() || run.NodeID == self || max(now.Sub(run.At), time.Since(watchedSince)) > siteSilence {
				settled = st.Clone()
			}
		})
		if settled != nil {
			return settled, nil
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// beginSite returns the number of a new run.
func (s *Server) beginSite(ctx context.Context, plan *sitePlan, id string) (uint64, error) {
	last := plan.before.SiteRun()
	_, err := s.cfg.Cluster.Propose(ctx, fleet.BeginSite{After: last.Number, AfterDone: last.Done, ID: id,
		NodeID: s.cfg.Cluster.ID(), Steps: len(plan.trial.commands)})
	return last.Number + 1, err
}

// commitSite proposes the commands that have passed the trial, as the steps of a run.
func (s *Server) commitSite(ctx context.Context, tried *trial, run uint64) error {
	origin := fleet.OriginOf(ctx)
	origin.SiteRun = run
	done := 0
	for _, steps := range groupSteps(tried.commands) {
		taken, err := s.commitSteps(fleet.WithOrigin(ctx, origin), steps)
		done += taken
		if err == nil {
			continue
		}
		_, _ = s.cfg.Cluster.Propose(ctx, fleet.StopSite{Number: run}) // it only spares the next run the wait
		p := s.problem(err)
		p.Errors = nil // they are not about the site's paths
		p.Detail = fmt.Sprintf("stopped at step %d of %d (earlier steps were applied; apply the configuration again to finish): %s",
			done+1, len(tried.commands), p.Detail)
		return p
	}
	for _, digest := range tried.released {
		if err := s.release(digest); err != nil {
			return err
		}
	}
	return nil
}

// groupSteps joins the protections that follow each other. There is a command for each machine, and a follower
// that waited for every one of them would take minutes for a large site.
func groupSteps(commands []siteStep) (groups [][]siteStep) {
	followsProtection := false
	for _, command := range commands {
		_, isProtection := command.body.(fleet.ProtectMachine)
		if !isProtection || !followsProtection {
			groups = append(groups, nil)
		}
		last := len(groups) - 1
		groups[last] = append(groups[last], command)
		followsProtection = isProtection
	}
	return groups
}

// commitSteps proposes commands whose order does not matter, and counts those that were carried out.
func (s *Server) commitSteps(ctx context.Context, commands []siteStep) (int, error) {
	const atOnce = 32
	var done atomic.Int32
	group, failed := errgroup.WithContext(ctx)
	group.SetLimit(atOnce)
	for _, command := range commands {
		group.Go(func() error {
			if err := failed.Err(); err != nil {
				return err
			}
			answer, err := s.proposeIf(withVersion(ctx, command.version), command.body)
			if err != nil {
				return err
			}
			edited, _ := answer.([]fleet.EditResult)
			for _, r := range edited {
				if r.Refusal != nil { // somebody has changed the machine since the trial
					return r.Refusal
				}
			}
			done.Add(1)
			return nil
		})
	}
	err := group.Wait()
	return int(done.Load()), err
}

// noteInterruption explains differences that an earlier run may have left.
func (p *sitePlan) noteInterruption() {
	last := p.before.SiteRun()
	if last.Done > 0 && last.Done < last.Steps && len(p.report.Changes) > 0 {
		p.note("the last apply, by %s, was interrupted at %s UTC, after %d of %d steps",
			plain.Who(last.By), last.At.UTC().Format(time.DateTime), last.Done, last.Steps)
	}
}
