package api

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/filter"
)

// standards are the view.Standards of one presenter. Most presenters give no verdict, so they are read when first needed.
type standards struct {
	expectations func() *expectations
	policy       func() fleet.Policy
}

func (s *Server) standards() standards {
	return standards{expectations: sync.OnceValue(s.expectations), policy: sync.OnceValue(s.currentPolicy)}
}

func (s standards) Unmet(m *fleet.Machine, t *fleet.Task) []string {
	return s.expectations().unmetBy(m, t)
}

func (s standards) RefusesConcerns() bool { return s.policy().RefuseConcerns }

func (s *Server) currentPolicy() (p fleet.Policy) {
	s.cfg.Cluster.View(func(st *fleet.State) { p = st.Policy() })
	return p
}

// expectations are ready to be held against machines. The whole fleet is counted every second, so they remember their
// answer for each machine until it changes.
type expectations struct {
	stored  []*fleet.Expectation
	all     []parsedExpectation
	subject func(*fleet.Machine, *fleet.Task) filter.Machine

	// labels says, for each word that could be a label or a field, whether it was read as a label.
	labels map[string]bool
	// checkedAt is the last index at which they were found to be current.
	checkedAt atomic.Uint64

	mu      sync.Mutex
	answers map[string]shortfalls // by machine id
}

type parsedExpectation struct {
	fleet.Expectation
	selects, expects filter.Filter
}

// shortfalls hold for one version of a machine and its task. The state replaces both, and never changes them.
type shortfalls struct {
	machine *fleet.Machine
	task    *fleet.Task
	unmet   []string
}

// maxAnswers is more than a fleet has machines. It keeps those that were forgotten from piling up.
const maxAnswers = 25_000

// expectations returns the site's, which all requests share. Call it and its methods outside Cluster.View.
func (s *Server) expectations() *expectations {
	var stored []*fleet.Expectation
	var index uint64
	s.cfg.Cluster.View(func(st *fleet.State) { stored, index = st.Expectations(), st.Index() })
	e := s.expected.Load()
	if e == nil || !slices.Equal(e.stored, stored) || e.checkedAt.Load() != index && s.labelsDiffer(e.labels) {
		e = s.parseExpectations(stored)
		s.expected.Store(e)
	}
	e.checkedAt.Store(index)
	return e
}

func (s *Server) parseExpectations(stored []*fleet.Expectation) *expectations {
	e := &expectations{stored: stored, subject: s.expectationSubject, labels: map[string]bool{}, answers: map[string]shortfalls{}}
	isLabel := func(key string) bool { // seldom asked
		e.labels[key] = s.isLabel(key)
		return e.labels[key]
	}
	for _, one := range stored {
		// Both were read when they were stored.
		selects, _ := filter.Parse(one.Select, isLabel)
		expects, _ := filter.ParseExpectation(one.Expect)
		e.all = append(e.all, parsedExpectation{*one, selects, expects})
	}
	return e
}

func (s *Server) isLabel(key string) bool {
	var machines []*fleet.Machine
	s.cfg.Cluster.View(func(st *fleet.State) { machines = st.Machines() })
	return labelsOf(machines)(key)
}

func (s *Server) labelsDiffer(labels map[string]bool) bool {
	for key, was := range labels {
		if s.isLabel(key) != was {
			return true
		}
	}
	return false
}

func (s *Server) expectationSubject(m *fleet.Machine, t *fleet.Task) filter.Machine {
	present := s.Presenter()
	present.Standards = nil // they are what is being worked out
	return view.FilterSubject(present.Machine(m, t), t)
}

// unmetBy returns the expectations that a machine does not meet. A machine that has never reported cannot be checked.
// The result is shared between callers.
func (e *expectations) unmetBy(m *fleet.Machine, t *fleet.Task) []string {
	if len(e.all) == 0 || m.Inventory == nil {
		return nil
	}
	e.mu.Lock()
	known := e.answers[m.ID]
	e.mu.Unlock()
	if known.machine == m && known.task == t {
		return known.unmet
	}
	unmet := e.judge(e.subject(m, t))
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.answers) >= maxAnswers {
		clear(e.answers)
	}
	e.answers[m.ID] = shortfalls{m, t, unmet}
	return unmet
}

func (e *expectations) judge(subject filter.Machine) (unmet []string) {
	for _, one := range e.all {
		if !one.selects.Match(subject) {
			continue
		}
		for _, term := range one.expects.Unmet(subject) {
			unmet = append(unmet, one.Name+" expects "+term)
		}
	}
	return slices.Clip(unmet)
}
