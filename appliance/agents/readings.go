package agents

import (
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// A machine may change its readings readingsBurst times in a row, and then once per readingsPause. A
// cable that flaps would otherwise fill the log.
const (
	readingsBurst = 10
	readingsPause = time.Minute
)

// readings takes an agent's readings. Too many are answered with 429, and the agent sends its newest later.
func (s *Server) readings(w http.ResponseWriter, r *http.Request) {
	var got wire.Readings
	if !s.read(w, r, maxReport, &got) {
		return
	}
	cleanReadings(&got)
	m, ok := s.machine(w, r, "readings", func(*fleet.Machine) bool { return true })
	if !ok {
		return
	}
	gradeUnreadable(got.Disks, m)
	s.cfg.Cluster.View(func(st *fleet.State) { got = st.KeptReadings(got) })
	if !needsFreshReadings(m) {
		if reflect.DeepEqual(m.Readings.Readings, got) {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		if wait := s.changes.take(m.ID, s.cfg.Now()); wait > 0 {
			w.Header().Set("Retry-After", strconv.Itoa(int(wait/time.Second)+1))
			problem(w, http.StatusTooManyRequests, "too many health updates from machine %s; try again later", m.Name)
			return
		}
	}
	if _, err := s.cfg.Cluster.Propose(r.Context(), fleet.NoteReadings{SessionHash: sessionOf(r), Readings: got}); err != nil {
		s.refused(w, r, "readings", m.Name, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// needsFreshReadings reports whether the machine has sent none since its report, or since it was asked for a test.
func needsFreshReadings(m *fleet.Machine) bool {
	if m.Readings == nil || m.Readings.At.Before(m.ReportedAt) {
		return true
	}
	return m.CheckAsked != nil && m.Readings.At.Before(m.CheckAsked.At)
}

// machine finds the caller's machine, or responds with why it cannot. If the machine is not as the request
// expects, it catches up with the leader first.
func (s *Server) machine(w http.ResponseWriter, r *http.Request, what string, expected func(*fleet.Machine) bool) (*fleet.Machine, bool) {
	var m *fleet.Machine
	err := s.lookUp(r.Context(), func(st *fleet.State) bool {
		m = st.MachineBySession(sessionOf(r))
		return m != nil && expected(m)
	})
	switch {
	case err != nil:
		s.refused(w, r, what, wire.PairingCode(sessionOf(r)), err)
		return nil, false
	case m == nil:
		problem(w, http.StatusUnauthorized, "unknown agent session; send the inventory report again")
		return nil, false
	}
	s.contacts.touch(m.ID, s.cfg.Now())
	return m, true
}

// cleanReadings is clean for readings.
func cleanReadings(r *wire.Readings) {
	r.Disks, r.Ports = atMost(r.Disks, maxDisks), atMost(r.Ports, maxNICs)
	cleanStrings(reflect.ValueOf(r).Elem())
	cleanGrade(&r.Memory.Grade)
	for i := range r.Disks {
		cleanGrade(&r.Disks[i].Grade)
	}
	for i := range r.Ports {
		p := &r.Ports[i]
		p.MAC, p.SpeedMbps = strings.ToLower(p.MAC), max(p.SpeedMbps, 0)
		cleanGrade(&p.Grade)
	}
}

// atMost cuts a list. An empty one becomes nil, as it is after a way through the log.
func atMost[T any](list []T, limit int) []T {
	if len(list) == 0 {
		return nil
	}
	return slices.Clip(list[:min(len(list), limit)])
}

func cleanGrade(g *wire.Grade) {
	if *g != wire.GradeGood && *g != wire.GradeBad {
		*g = wire.GradeUnknown
	}
}

// changeBudget limits how often each machine's readings change.
type changeBudget struct {
	mu   sync.Mutex
	full map[string]time.Time // when a machine has its whole burst again
}

// take uses up one change, or returns how long it takes until there is one.
func (b *changeBudget) take(machineID string, now time.Time) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	owed := max(b.full[machineID].Sub(now), 0) + readingsPause
	if wait := owed - readingsBurst*readingsPause; wait > 0 {
		return wait
	}
	if b.full == nil {
		b.full = map[string]time.Time{}
	}
	b.full[machineID] = now.Add(owed)
	return 0
}
