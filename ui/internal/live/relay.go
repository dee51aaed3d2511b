package live

import (
	"context"
	"fmt"
	"net/http"
	"sync"

	"github.com/coder/websocket"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// Limits on relayed streams. An agent needs about 20 while it writes.
const (
	relayStreamsPerMachine = 64
	relayStreamsPerNode    = 1024
)

// relaySockets serves GET /api/v1/takeover/stream. Each WebSocket carries one connection of a relayed agent, in
// binary messages.
type relaySockets struct {
	hub *Hub

	mu        sync.Mutex
	total     int
	byMachine map[string]int
}

// RelayHandler returns a handler of relay sockets, with its own limits.
func (h *Hub) RelayHandler() http.Handler { return &relaySockets{hub: h, byMachine: map[string]int{}} }

func (s *relaySockets) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !auth.IsOwnOrigin(r) {
		types.NewProblem(http.StatusForbidden, "cross-site WebSocket connections are not allowed").WriteTo(w)
		return
	}
	if s.hub.cfg.ServeRelayed == nil {
		types.NewProblem(http.StatusConflict, "this node does not accept agent connections; use another node").WriteTo(w)
		return
	}
	machineID := r.URL.Query().Get("machine")
	m, problem := s.hub.api.RelayedMachine(r.Context(), machineID)
	if problem != nil {
		problem.WriteTo(w)
		return
	}
	if !s.enter(machineID) {
		text := fmt.Sprintf("a node relays at most %d streams, and %d per machine; install fewer machines at a time",
			relayStreamsPerNode, relayStreamsPerMachine)
		types.NewProblem(http.StatusTooManyRequests, text).WriteTo(w)
		return
	}
	defer s.leave(machineID)

	conn, err := websocket.Accept(w, r, &websocket.AcceptOptions{InsecureSkipVerify: true}) // the origin was compared above
	if err != nil {
		return // answered by Accept
	}
	// Not the request's context: the agent must not act with the identity of the user who relays it.
	ctx, cancel := context.WithCancel(s.hub.ctx)
	defer cancel()
	stream := websocket.NetConn(ctx, conn, websocket.MessageBinary)
	defer func() { _ = stream.Close() }()
	caller := auth.CallerOf(r.Context())
	go func() {
		s.whileAllowed(ctx, caller, machineID)
		cancel()
	}()
	s.hub.cfg.ServeRelayed(ctx, stream, m)
}

// whileAllowed returns when ctx ends, the caller is signed out, or the machine is no longer theirs to relay.
func (s *relaySockets) whileAllowed(ctx context.Context, caller auth.Caller, machineID string) {
	for plain.Sleep(ctx, s.hub.limits.Slow) == nil {
		_, problem := s.hub.api.RelayedMachine(auth.With(ctx, caller), machineID)
		if problem != nil || !s.hub.auth().StillValid(caller) {
			return
		}
	}
}

func (s *relaySockets) enter(machineID string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.total >= relayStreamsPerNode || s.byMachine[machineID] >= relayStreamsPerMachine {
		return false
	}
	s.total++
	s.byMachine[machineID]++
	return true
}

func (s *relaySockets) leave(machineID string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.total--
	s.byMachine[machineID]--
	if s.byMachine[machineID] == 0 {
		delete(s.byMachine, machineID)
	}
}
