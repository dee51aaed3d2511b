package agents

import (
	"context"
	"net/http"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

type relayedKey struct{}

// WithRelayed marks the requests of a connection that a user's command relays for the machine. Such an agent reaches
// nothing but this node, and the OS that it installs reaches no node at all.
func WithRelayed(ctx context.Context, m *fleet.Machine) context.Context {
	return context.WithValue(ctx, relayedKey{}, m)
}

// relayedFor returns the machine that a request is relayed for, or nil.
func relayedFor(r *http.Request) *fleet.Machine {
	m, _ := r.Context().Value(relayedKey{}).(*fleet.Machine)
	return m
}

// isOnWrongRelay reports whether a known agent uses another machine's relay.
func (s *Server) isOnWrongRelay(r *http.Request) bool {
	relayed := relayedFor(r)
	if relayed == nil {
		return false
	}
	var m *fleet.Machine
	s.cfg.Cluster.View(func(st *fleet.State) { m = st.MachineBySession(sessionOf(r)) })
	return m != nil && m.ID != relayed.ID
}

func (s *Server) schedulerFor(r *http.Request) Scheduler {
	if relayedFor(r) != nil {
		return s.cfg.RelayScheduler
	}
	return s.cfg.Scheduler
}

// forgiveCuts lets a relay be cut any number of times, although a chunk that fails three times ends an install.
func (s *Server) forgiveCuts(r *http.Request, req wire.NextRequest) {
	wasCut := slices.ContainsFunc(req.Bad, func(bad wire.BadChunk) bool { return !bad.Wrong })
	if wasCut && relayedFor(r) != nil {
		s.cfg.RelayScheduler.Forget(req.TaskID)
	}
}
