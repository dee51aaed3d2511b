package agents

import (
	"net/http"
	"reflect"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// accountFor returns the BMC account that the agent with this session is to create now, or nil.
func (s *Server) accountFor(session string) (a *fleet.BMCAccount) {
	s.cfg.Cluster.View(func(st *fleet.State) {
		m := st.MachineBySession(session)
		if m != nil && m.BMCAccount.IsFor(session) && s.cfg.Now().Before(m.BMCAccount.Expires) {
			a = m.BMCAccount
		}
	})
	return a
}

// orderAccount answers the poll of an agent that has an account to create. It returns false if the request
// has ended, and the poll goes on.
func (s *Server) orderAccount(r *http.Request) (wire.ApprovalResponse, bool) {
	// Catch up before giving out a password: another node may know of an impostor.
	if s.verify(r.Context()) != nil {
		return elsewhere(), true
	}
	a := s.accountFor(sessionOf(r))
	if a == nil {
		return wire.ApprovalResponse{}, false
	}
	password, err := s.cfg.Unseal(a.Password)
	if err != nil {
		return s.giveUpAccount(r, wire.BMCAccountResult{ID: a.ID, Code: fleet.CauseEnded, Message: "the account password was encrypted with a cluster secret that is no longer available"})
	}
	order := &wire.BMCAccount{ID: a.ID, Address: a.Address, User: a.User, Password: password, EnableIPMI: a.EnableIPMI}
	return wire.ApprovalResponse{Verdict: wire.VerdictBMCAccount, Reason: "an admin approved creating a BMC account", BMCAccount: order}, true
}

// giveUpAccount ends a request in its agent's place, and returns what orderAccount does.
func (s *Server) giveUpAccount(r *http.Request, result wire.BMCAccountResult) (wire.ApprovalResponse, bool) {
	if _, err := s.cfg.Cluster.Propose(r.Context(), fleet.NoteBMCAccount{SessionHash: sessionOf(r), Result: result}); err != nil {
		return elsewhere(), true
	}
	return wire.ApprovalResponse{}, false
}

// bmcAccount takes an agent's result.
func (s *Server) bmcAccount(w http.ResponseWriter, r *http.Request) {
	var result wire.BMCAccountResult
	if !s.read(w, r, maxSmall, &result) {
		return
	}
	cleanStrings(reflect.ValueOf(&result).Elem())
	session := sessionOf(r)
	var m *fleet.Machine
	err := s.lookUp(r.Context(), func(st *fleet.State) bool {
		m = st.MachineBySession(session)
		return m != nil && m.BMCAccount.IsFor(session) && m.BMCAccount.ID == result.ID
	})
	switch {
	case err != nil:
		s.refused(w, r, "BMC account", wire.PairingCode(session), err)
		return
	case m == nil:
		problem(w, http.StatusUnauthorized, "unknown agent session; send the inventory report again")
		return
	}
	s.contacts.touch(m.ID, s.cfg.Now())
	// Any other result is a repeat or comes too late, and costs no log entry.
	if m.BMCAccount.IsFor(session) && m.BMCAccount.ID == result.ID {
		if _, err := s.cfg.Cluster.Propose(r.Context(), fleet.NoteBMCAccount{SessionHash: session, Result: result}); err != nil {
			s.refused(w, r, "BMC account", m.Name, err)
			return
		}
	}
	w.WriteHeader(http.StatusNoContent)
}
