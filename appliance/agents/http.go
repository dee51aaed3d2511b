package agents

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// task finds the task and checks that the caller's session belongs to its machine. If the task is not
// in the state that the request expects, it catches up with the leader first.
func (s *Server) task(w http.ResponseWriter, r *http.Request, id string, wanted func(*fleet.Task) bool) (*fleet.Task, bool) {
	var t *fleet.Task
	var m *fleet.Machine
	err := s.lookUp(r.Context(), func(st *fleet.State) bool {
		t, m = st.Task(id), st.MachineBySession(sessionOf(r))
		return m != nil && t != nil && t.MachineID == m.ID && wanted(t)
	})
	switch {
	case err != nil:
		s.refused(w, r, "task", id, err)
		return nil, false
	case m == nil:
		problem(w, http.StatusUnauthorized, "unknown agent session; send the inventory report again")
	case t == nil:
		problem(w, http.StatusNotFound, "task %.60q not found", id)
	case t.MachineID != m.ID:
		problem(w, http.StatusForbidden, "task %s belongs to another machine", t.ID)
	default:
		s.contacts.touch(m.ID, s.cfg.Now())
		return t, true
	}
	return nil, false
}

// whole reads the body, or responds with what is wrong with it.
func (s *Server) whole(w http.ResponseWriter, r *http.Request, limit int64) ([]byte, bool) {
	b, err := s.body(w, r, limit)
	if err != nil {
		var big *http.MaxBytesError
		if errors.As(err, &big) {
			problem(w, http.StatusRequestEntityTooLarge, "request body exceeds the limit of %d bytes", limit)
		} else {
			problem(w, http.StatusBadRequest, "failed to read the request body")
		}
	}
	return b, err == nil
}

func (s *Server) read(w http.ResponseWriter, r *http.Request, limit int64, v any) bool {
	b, ok := s.whole(w, r, limit)
	if !ok {
		return false
	}
	if err := json.Unmarshal(b, v); err != nil {
		problem(w, http.StatusBadRequest, "invalid request body: %v", err)
		return false
	}
	return true
}

// body reads a body of up to limit bytes, and gives up on one that trickles in:
// whoever sent a byte a minute would hold a connection for good.
func (s *Server) body(w http.ResponseWriter, r *http.Request, limit int64) ([]byte, error) {
	// A writer that knows no deadlines is no connection that could be held.
	timed := http.NewResponseController(w)
	_ = timed.SetReadDeadline(time.Now().Add(s.cfg.BodyTime))
	b, err := io.ReadAll(http.MaxBytesReader(w, r.Body, limit))
	if err == nil { // else it stays: the server itself still waits for the rest
		_ = timed.SetReadDeadline(time.Time{})
	}
	return b, err
}

// refused responds with a rule's refusal. Any other error is the node's fault.
func (s *Server) refused(w http.ResponseWriter, r *http.Request, what, who string, err error) {
	status := http.StatusServiceUnavailable
	switch fleet.ErrorCode(err) {
	case fleet.Invalid:
		status = http.StatusBadRequest
	case fleet.NotFound:
		status = http.StatusNotFound
	case fleet.Conflict:
		status = http.StatusConflict
	case fleet.Precondition:
		status = http.StatusPreconditionFailed
	}
	if r.Context().Err() == nil {
		level := slog.LevelWarn
		if errors.Is(err, consensus.ErrCutOff) {
			level = slog.LevelDebug // every agent retries for as long as the outage lasts
		}
		s.log.Log(r.Context(), level, "agent request rejected", "what", what, "who", who, "from", r.RemoteAddr, "reason", err)
	}
	if errors.Is(err, consensus.ErrNoSpace) {
		problem(w, http.StatusInsufficientStorage, "%v", consensus.ErrNoSpace)
		return
	}
	if notReady(err) && !s.cfg.Cluster.Status().Quorum {
		problem(w, status, "%s", cutOff)
		return
	}
	problem(w, status, "%v", err)
}

func answer(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	json.NewEncoder(w).Encode(v) //nolint:errcheck // the agent asks again
}

// problem is an RFC 9457 answer.
func problem(w http.ResponseWriter, status int, format string, args ...any) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(map[string]any{ //nolint:errcheck // the agent asks again
		"title": http.StatusText(status), "status": status, "detail": fmt.Sprintf(format, args...)})
}

// baseURL is the node as the agent reached it: that address works for it.
func baseURL(r *http.Request) string {
	if relayedFor(r) != nil {
		return wire.RelayNode
	}
	if a, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr); ok {
		return "https://" + a.String()
	}
	return "https://" + r.Host
}

// nodes lists the nodes that the caller may use, this one first.
func (s *Server) nodes(r *http.Request) []string {
	if s.cfg.Nodes == nil || relayedFor(r) != nil {
		return nil
	}
	own := baseURL(r)
	return wire.Nodes([]string{own}, s.cfg.Nodes(own))
}

func hasMAC(m *fleet.Machine, mac string) bool {
	mac = strings.ToLower(mac)
	for _, have := range m.IDs.MACs {
		if have == mac {
			return true
		}
	}
	return false
}
