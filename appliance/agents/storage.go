package agents

import (
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// Limits on what is kept of a storage report. Planned arrays come first.
const (
	maxArrays  = 64
	maxMembers = 512 // of all arrays together
)

// storageContact follows a machine's ID in the contacts, which nodes share.
const storageContact = "/storage"

// LastStorageReport returns when a machine's OS last reported to any node, as far as this node has heard since it started.
func (s *Server) LastStorageReport(machineID string) time.Time {
	return s.contacts.last(machineID + storageContact)
}

// storage takes an installed system's report of its arrays and mounts. After any answer but 204, the system
// sends its newest report again later.
func (s *Server) storage(w http.ResponseWriter, r *http.Request) {
	var report wire.StorageReport
	if !s.read(w, r, maxReport, &report) {
		return
	}
	// A node with stale state could mistake a changed report for a duplicate, and the change would go unnoticed.
	if err := s.verify(r.Context()); err != nil {
		problem(w, http.StatusServiceUnavailable, "this node cannot reach the rest of the cluster; use another node or try again later")
		return
	}
	token := r.PathValue("token")
	key := fleet.StorageKey(token)
	var m *fleet.Machine
	var t *fleet.Task
	s.cfg.Cluster.View(func(st *fleet.State) { m, t = st.MachineByStorageKey(key), st.TaskByPhoneToken(token) })
	if m == nil && t != nil && t.Status == wire.StatusInstalling { // a disconnected node may hold the task's result
		problem(w, http.StatusServiceUnavailable, "the install result is not recorded yet; try again later")
		return
	}
	if m == nil {
		problem(w, http.StatusNotFound, "no installed machine matches this storage report")
		return
	}
	s.contacts.touch(m.ID+storageContact, s.cfg.Now())
	cleanStorage(&report, m.Storage())
	isNew, wait := m.WeighStorage(report, s.cfg.Now())
	if wait > 0 {
		w.Header().Set("Retry-After", strconv.Itoa(int(wait/time.Second)+1))
		problem(w, http.StatusTooManyRequests, "too many storage updates from machine %s; try again later", m.Name)
		return
	}
	if isNew {
		if _, err := s.cfg.Cluster.Propose(r.Context(), fleet.NoteStorage{Key: key, Report: report}); err != nil {
			s.refused(w, r, "storage", m.Name, err)
			return
		}
		s.log.Info("installed OS reported its storage status", "machine", m.Name)
	}
	w.WriteHeader(http.StatusNoContent)
}

// cleanStorage is clean for a storage report. It also drops what the rule would not read.
func cleanStorage(r *wire.StorageReport, st *fleet.Storage) {
	cleanStrings(reflect.ValueOf(r).Elem())
	r.Mounts = slices.DeleteFunc(r.Mounts, func(m wire.MountReport) bool { return !st.PlansMount(m.Path) })
	r.Mounts, r.Failed = atMost(r.Mounts, maxList), atMost(r.Failed, maxDisks)

	var planned, others []wire.ArrayReport
	for _, a := range r.Arrays {
		if st.Plans(a.Name) {
			planned = append(planned, a)
		} else {
			others = append(others, a)
		}
	}
	r.Arrays = nil
	room := maxMembers
	for _, a := range atMost(append(planned, others...), maxArrays) {
		a.Disks, a.Members = min(max(a.Disks, 0), fleet.MaxArraySlots), atMost(a.Members, fleet.MaxArraySlots)
		// An array that gives no number of disks keeps the slots that it had.
		room -= max(a.Disks, len(a.Members), len(st.Array(a.Name).Members))
		if room < 0 {
			return
		}
		r.Arrays = append(r.Arrays, a)
	}
}
