package api

import (
	"context"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// trial is a dry-run cluster that lets the real handlers and rules validate a site without changing anything. It
// records what they would have done.
type trial struct {
	Cluster
	state *fleet.State
	now   time.Time

	commands []siteStep
	released []string        // the digests that nothing refers to any more
	awaited  map[string]bool // the digests of files that have yet to be uploaded
}

// siteStep is a command, and the version of the object that it replaced in the trial, if any. A change that the plan
// has not seen then stops the apply, instead of being overwritten without a review.
type siteStep struct {
	body    fleet.Body
	version string
}

// onTrial returns a server that works on a copy of a state.
func (s *Server) onTrial(st *fleet.State) (*Server, *trial) {
	t := &trial{Cluster: s.cfg.Cluster, state: st.Clone(), now: s.cfg.Now(), awaited: map[string]bool{}}
	cfg := s.cfg
	cfg.Cluster, cfg.Images = t, trialImages{s.cfg.Images, t}
	return &Server{cfg: cfg, log: s.log, started: s.started, mux: s.mux, auth: s.auth}, t
}

// rehearsal is a change that is tried on a copy of the state, to see what it would do.
type rehearsal struct {
	before *fleet.State
	server *Server // on trial
	trial  *trial
}

func (s *Server) rehearse(before *fleet.State) rehearsal {
	server, trial := s.onTrial(before)
	return rehearsal{before, server, trial}
}

func (t *trial) View(f func(*fleet.State)) { f(t.state) }

func (t *trial) Propose(ctx context.Context, body fleet.Body) (any, error) {
	command := fleet.Command{At: t.now, Body: body}.AskedBy(fleet.OriginOf(ctx))
	step := siteStep{body, t.state.TargetVersion(body)}
	result, _, err := t.state.Apply(t.state.Index()+1, t.state.Prepare(command, fleet.CurrentPlanner{}))
	if err == nil {
		t.commands = append(t.commands, step)
	}
	return result, err
}

// trialImages deletes nothing.
type trialImages struct {
	Images
	trial *trial
}

func (i trialImages) Delete(digest string) error {
	i.trial.released = append(i.trial.released, digest)
	return nil
}

// SignedBy assumes that a file that has not been uploaded yet is signed. The file is checked again after upload.
func (i trialImages) SignedBy(ctx context.Context, digest string, size uint64, arch string) []string {
	if i.trial.awaited[digest] {
		return []string{"not known yet"}
	}
	return i.Images.SignedBy(ctx, digest, size, arch)
}
