package agents

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// A recording never enters the log. Each node that is asked for one keeps the request in memory, and the
// node that the agent polls passes the order on.

const (
	// pollWithin is how long a waiting agent may be between two polls, where it looks at its hardware.
	pollWithin = 30 * time.Second
	// recordWithin is how long it then has to record and to upload.
	recordWithin = 90 * time.Second
)

// ErrNotPolled means that the machine's agent does not wait at this node.
var ErrNotPolled = errors.New("the agent is not connected to this node")

// recordingRequest is shared by all who wait for a recording of one machine.
type recordingRequest struct {
	waiting  int
	ordered  chan struct{} // closed when the agent has been told
	order    func()        // closes it once
	answered chan struct{} // closed when answer is set
	answer   wire.Recording
}

// recordingRequests are the open requests, by machine.
type recordingRequests struct {
	mu   sync.Mutex
	open map[string]*recordingRequest
}

// join opens a request, or shares the one that is open. The last to leave closes it.
func (all *recordingRequests) join(machineID string) (req *recordingRequest, leave func()) {
	all.mu.Lock()
	defer all.mu.Unlock()
	req = all.open[machineID]
	if req == nil {
		ordered := make(chan struct{})
		req = &recordingRequest{ordered: ordered, order: sync.OnceFunc(func() { close(ordered) }), answered: make(chan struct{})}
		all.open[machineID] = req
	}
	req.waiting++
	return req, func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		req.waiting--
		if req.waiting == 0 && all.open[machineID] == req {
			delete(all.open, machineID)
		}
	}
}

func (all *recordingRequests) of(machineID string) *recordingRequest {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.open[machineID]
}

// settle closes the machine's request, if it has one.
func (all *recordingRequests) settle(machineID string, answer wire.Recording) {
	all.mu.Lock()
	defer all.mu.Unlock()
	req := all.open[machineID]
	if req == nil {
		return
	}
	delete(all.open, machineID)
	req.answer = answer
	close(req.answered)
}

// isOrdered reports whether the machine has an open request that this node has passed on to the agent.
func (all *recordingRequests) isOrdered(machineID string) bool {
	req := all.of(machineID)
	if req == nil {
		return false
	}
	select {
	case <-req.ordered:
		return true
	default:
		return false
	}
}

// Record has a machine's agent make a recording, if it waits at this node. It fails with ErrNotPolled, or
// when ctx ends.
func (s *Server) Record(ctx context.Context, machineID string) (wire.Recording, error) {
	req, leave := s.recordings.join(machineID)
	defer leave()
	s.waiters.wake(machineID)
	select {
	case <-req.ordered:
	case <-req.answered:
	case <-time.After(pollWithin):
		return wire.Recording{}, ErrNotPolled
	case <-ctx.Done():
		return wire.Recording{}, ctx.Err()
	}
	select {
	case <-req.answered:
		return req.answer, nil
	case <-time.After(recordWithin):
		return wire.Recording{Refusal: "timed out waiting for the agent's recording; check the machine's console and try again"}, nil
	case <-ctx.Done():
		return wire.Recording{}, ctx.Err()
	}
}

// withRecording puts a recording that was asked for ahead of waiting and of leaving, but of no other work.
func (s *Server) withRecording(res wire.ApprovalResponse, m *fleet.Machine, r *http.Request) wire.ApprovalResponse {
	idle := res.Verdict == wire.VerdictWait || res.Verdict == wire.VerdictReboot
	req := s.recordings.of(m.ID)
	if !idle || req == nil {
		return res
	}
	if !r.URL.Query().Has(wire.ParamRecordings) {
		s.recordings.settle(m.ID, wire.Recording{Refusal: "the agent is too old; reboot the machine to netboot the current agent"})
		return res
	}
	req.order()
	return wire.ApprovalResponse{Verdict: wire.VerdictRecord, Reason: "a read-only hardware recording was requested"}
}

// bodyLimit is the most that is read of a request before its signature can be checked. It is large only
// for the key of a machine whose recording is awaited.
func (s *Server) bodyLimit(r *http.Request) int64 {
	if r.URL.Path != wire.RecordingPath {
		return maxReport
	}
	var m *fleet.Machine
	s.cfg.Cluster.View(func(st *fleet.State) { m = st.MachineBySession(wire.NamedSession(r.Header.Get(wire.HeaderKey))) })
	if m == nil || s.recordings.of(m.ID) == nil {
		return maxReport
	}
	return wire.MaxRecordingJSON
}

// recording takes an agent's answer to VerdictRecord. If nobody waits for it any more, it is dropped.
func (s *Server) recording(w http.ResponseWriter, r *http.Request) {
	var got wire.Recording
	if !s.read(w, r, wire.MaxRecordingJSON, &got) {
		return
	}
	m, ok := s.machine(w, r, "recording", func(*fleet.Machine) bool { return true })
	if !ok {
		return
	}
	switch {
	case got.Refusal != "":
		got = wire.Recording{Refusal: "the agent failed to create the recording: " + cleanString(got.Refusal)}
	case !isText(got.File):
		got = wire.Recording{Refusal: "the agent sent a recording that is not valid text; reboot the machine and try again"}
	}
	// After a timeout, an agent repeats its upload at the next node. That copy must not answer a later request.
	if s.recordings.isOrdered(m.ID) && r.Context().Err() == nil {
		s.recordings.settle(m.ID, got)
	}
	w.WriteHeader(http.StatusNoContent)
}

// isText reports whether a file has something to read, and nothing that a terminal would obey.
func isText(file []byte) bool {
	isControl := func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' }
	return len(file) > 0 && utf8.Valid(file) && !bytes.ContainsFunc(file, isControl)
}
