package agents

import (
	"context"
	"net/http"
	"net/url"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// boot takes the word of a system, whose plan had a fast boot, that it is booting. After any answer but
// 204, the system tries the next node.
func (s *Server) boot(w http.ResponseWriter, r *http.Request) {
	body, ok := s.whole(w, r, maxSmall)
	if !ok {
		return
	}
	form, _ := url.ParseQuery(string(body)) // the field is then missing
	which := form.Get(wire.BootField)
	if which != wire.BootFirst && which != wire.BootLater {
		problem(w, http.StatusBadRequest, "%s: must be %s or %s, not %.20q", wire.BootField, wire.BootFirst, wire.BootLater, which)
		return
	}
	token := r.PathValue("token")
	word := fleet.NoteSystemBoot{Key: fleet.StorageKey(token), ThroughFirmware: which == wire.BootLater}
	var m *fleet.Machine
	var t *fleet.Task
	err := s.lookUp(r.Context(), func(st *fleet.State) bool {
		m, t = st.MachineByFastBootKey(word.Key), st.TaskByPhoneToken(token)
		return m != nil
	})
	switch {
	case m != nil:
		err = s.noteBoot(r.Context(), m, word.ThroughFirmware)
	case t != nil && s.holdsEndOf(t):
		err = s.cfg.Cluster.Defer(word)
	case t != nil && t.Status == wire.StatusInstalling: // a disconnected node may not have committed the result yet
		problem(w, http.StatusServiceUnavailable, "the install result is not recorded yet; try again later")
		return
	case err == nil:
		problem(w, http.StatusNotFound, "no install is waiting for this boot report")
		return
	}
	if err != nil {
		s.refused(w, r, "boot", r.RemoteAddr, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// holdsEndOf reports whether this node is holding the result of a fast-boot task until quorum returns.
func (s *Server) holdsEndOf(t *fleet.Task) bool {
	end, held := s.cfg.Cluster.DeferredFor(t.ID)
	return held && end.FastBoot != nil
}

// noteBoot records a sign of life of a machine's system. A repeat costs no entry in the log.
func (s *Server) noteBoot(ctx context.Context, m *fleet.Machine, throughFirmware bool) error {
	throughFirmware = throughFirmware || s.hasNetbooted(m)
	if !m.FastBoot().IsNews(throughFirmware) {
		return nil
	}
	word := fleet.NoteSystemBoot{Key: m.FastBootKey, ThroughFirmware: throughFirmware}
	_, err := s.cfg.Cluster.Propose(ctx, word)
	if notReady(err) {
		return s.cfg.Cluster.Defer(word)
	}
	return err
}

// hasNetbooted reports whether a node has received a request from the machine's firmware since a fast boot. m may be nil.
func (s *Server) hasNetbooted(m *fleet.Machine) bool {
	if !m.FastBoot().AwaitsFirmware() || s.cfg.Asked == nil {
		return false
	}
	for _, mac := range m.IDs.MACs {
		firmware, _ := s.cfg.Asked(mac, m.Installed.At)
		if firmware {
			return true
		}
	}
	return false
}
