package fleet

import (
	"errors"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
)

// A site is too large for one command, so it is applied in steps. Each step carries the number of its run, and
// only the latest run may take steps. So the steps of two sites never alternate, whatever the nodes' clocks say
// and however late a command arrives.

// SiteRun is the latest application of a site.
type SiteRun struct {
	Number  uint64    `json:"number"`       // counted from 1
	ID      string    `json:"id,omitempty"` // by which its caller recognises it
	NodeID  string    `json:"node_id"`
	By      string    `json:"by,omitempty"`
	Steps   int       `json:"steps"`
	Done    int       `json:"done"`
	At      time.Time `json:"at"` // of its latest step
	Stopped bool      `json:"stopped,omitempty"`
}

// Open reports whether the run may take further steps.
func (r SiteRun) Open() bool { return r.Done < r.Steps && !r.Stopped }

type (
	// BeginSite begins the run after the one with the number After, and ends that one. It is refused unless that
	// is still the latest and has taken AfterDone steps, since the new steps were worked out for that state.
	BeginSite struct {
		After     uint64
		AfterDone int
		ID        string `json:",omitempty"`
		NodeID    string
		Steps     int
	}

	// StopSite ends a run before its last step. It does nothing if the run has ended.
	StopSite struct{ Number uint64 }
)

// SiteRun returns the latest run, or the zero value.
func (s *State) SiteRun() SiteRun { return s.siteRun }

func (b BeginSite) apply(s *State, c Command) (any, error) {
	if s.siteRun.Number != b.After || s.siteRun.Done != b.AfterDone {
		return nil, refuse(Precondition, "another site configuration was applied in the meantime; try again")
	}
	s.siteRun = SiteRun{Number: b.After + 1, ID: b.ID, NodeID: b.NodeID, By: c.Actor, Steps: b.Steps, At: c.At}
	return nil, nil
}

func (b StopSite) apply(s *State, _ Command) (any, error) {
	if s.siteRun.Number == b.Number && s.siteRun.Open() {
		s.siteRun.Stopped = true
	}
	return nil, nil
}

// applyInTurn is applyRule. It also counts the step of a site, or refuses it if its run has ended.
func (s *State) applyInTurn(c Command) (any, error) {
	switch {
	case c.SiteRun == 0 || s.level < LevelPlans:
		return s.applyRule(c)
	case c.SiteRun != s.siteRun.Number:
		return nil, refuse(Conflict, "this apply stalled, and %s has since applied another site configuration", plain.Who(s.siteRun.By))
	case !s.siteRun.Open():
		return nil, refuse(Conflict, "this site configuration is no longer being applied")
	}
	result, err := s.applyRule(c)
	if err == nil {
		s.siteRun.Done++
		s.siteRun.At = c.At
	}
	return result, err
}

func (s *State) siteRunRecords() []*SiteRun {
	if s.siteRun.Number == 0 {
		return nil
	}
	return []*SiteRun{new(s.siteRun)}
}

func (s *State) restoreSiteRun(r *SiteRun) error {
	if s.siteRun.Number != 0 || r.Number == 0 {
		return errors.New("a site apply record appears twice or has no number")
	}
	s.siteRun = *r
	return nil
}
