package agents

import (
	"net/http"
	"reflect"
	"strconv"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// CheckBytesRoute is where an agent measures its link. Its answers are large, unlike all others.
const CheckBytesRoute = "GET /api/v1/agent/check/bytes"

// maxCheckBytes is the most that one request may ask for.
const maxCheckBytes = 1 << 30

// withCheck puts a test that was asked for ahead of waiting and of leaving, but not of an approved task.
func (s *Server) withCheck(o order, m *fleet.Machine, t *fleet.Task) order {
	idle := o.Verdict == wire.VerdictWait || o.Verdict == wire.VerdictReboot
	if !idle || !m.Checking(s.cfg.Now()) || !m.CanBeChecked(t) {
		return o
	}
	o = orderTo(wire.VerdictCheck, "a read-only hardware check was requested")
	o.Check = &m.CheckAsked.Check
	return o
}

// checkResult takes the result of a test.
func (s *Server) checkResult(w http.ResponseWriter, r *http.Request) {
	var result wire.CheckResult
	if !s.read(w, r, maxReport, &result) {
		return
	}
	cleanResult(&result)
	awaited := func(m *fleet.Machine) bool { return m.AwaitsResult(result.ID) }
	m, ok := s.machine(w, r, "check", awaited)
	if !ok {
		return
	}
	// Any other result is a repeat, and costs no log entry.
	if awaited(m) {
		if _, err := s.cfg.Cluster.Propose(r.Context(), fleet.NoteCheck{SessionHash: sessionOf(r), Result: result}); err != nil {
			s.refused(w, r, "check", m.Name, err)
			return
		}
	}
	w.WriteHeader(http.StatusNoContent)
}

// cleanResult is clean for the result of a test.
func cleanResult(result *wire.CheckResult) {
	result.Disks = atMost(result.Disks, maxDisks)
	cleanStrings(reflect.ValueOf(result).Elem())
	cleanGrade(&result.Memory.Grade)
	cleanGrade(&result.Link.Grade)
	for i := range result.Disks {
		cleanGrade(&result.Disks[i].Grade)
	}
}

// checkBytes sends zeros to a machine that is being tested.
func (s *Server) checkBytes(w http.ResponseWriter, r *http.Request) {
	count, err := strconv.ParseInt(r.URL.Query().Get("count"), 10, 64)
	if err != nil || count < 0 || count > maxCheckBytes {
		problem(w, http.StatusBadRequest, "count: must be a byte count of at most %d", maxCheckBytes)
		return
	}
	checking := func(m *fleet.Machine) bool { return m.Checking(s.cfg.Now()) }
	m, ok := s.machine(w, r, "check", checking)
	if !ok {
		return
	}
	if !checking(m) {
		problem(w, http.StatusConflict, "no hardware check is pending for machine %s", m.Name)
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.FormatInt(count, 10))
	w.Header().Set("Cache-Control", "no-store")
	zeros := make([]byte, min(count, 64<<10))
	for count > 0 {
		n, err := w.Write(zeros[:min(count, int64(len(zeros)))])
		if err != nil {
			return // the agent has seen enough
		}
		count -= int64(n)
	}
}
