package agents

import (
	"net/http"

	"github.com/lpmos/lpmos/agent/luks"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// Sealer encrypts with the cluster secret.
type Sealer interface {
	Seal(purpose string, plain []byte) []byte
	Open(purpose string, sealed []byte) ([]byte, error)
}

// recoveryKey responds only with a key that is committed. The agent writes nothing before it has one.
func (s *Server) recoveryKey(w http.ResponseWriter, r *http.Request) {
	var req wire.RecoveryKeyRequest
	if !s.read(w, r, maxSmall, &req) {
		return
	}
	t, ok := s.task(w, r, req.TaskID, func(t *fleet.Task) bool { return t.Generation == req.Generation })
	if !ok {
		return
	}
	// A repeat goes through the log too, since only the log knows whether the task and the session still stand.
	purpose := fleet.RecoveryKeyPurpose(t.MachineID, t.ID, req.Generation)
	_, err := s.cfg.Cluster.Propose(r.Context(), fleet.PutRecoveryKey{TaskID: t.ID, Generation: req.Generation,
		SessionHash: sessionOf(r), Sealed: s.cfg.Sealer.Seal(purpose, []byte(luks.NewRecoveryKey()))})
	if err != nil {
		s.refused(w, r, "recovery key", t.ID, err)
		return
	}
	var stored *fleet.RecoveryKey
	s.cfg.Cluster.View(func(st *fleet.State) { stored = st.RecoveryKeyOf(t) })
	if stored == nil {
		problem(w, http.StatusServiceUnavailable, "this node has not received the recovery key of task %s yet", t.ID)
		return
	}
	key, err := s.cfg.Sealer.Open(purpose, stored.Sealed)
	if err != nil {
		problem(w, http.StatusConflict, "the key was sealed with another cluster secret; retry task %s", t.ID)
		return
	}
	if s.cfg.ShowRecoveryKey != nil {
		err = s.cfg.ShowRecoveryKey(t.Plan.FirstBoot.Hostname, string(key))
	}
	if err != nil {
		problem(w, http.StatusConflict, "%v", err)
		return
	}
	answer(w, wire.RecoveryKeyResponse{Key: string(key)})
}
