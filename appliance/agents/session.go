package agents

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// Claim is the content of a claim code: the machine and address it was issued to, and its expiry.
type Claim struct {
	ID      string
	MAC     string // lower case, colons
	IP      netip.Addr
	Expires time.Time

	// The code of a fleet.Ticket has only these, and is valid from any network.
	Ticket, TicketOf string
}

// OverTLS refuses what did not come over TLS.
func OverTLS(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS == nil {
			w.Header().Set("Upgrade", "TLS/1.3, HTTP/1.1")
			w.Header().Set("Connection", "Upgrade")
			problem(w, http.StatusUpgradeRequired, "TLS is required; use HTTPS on the same port")
			return
		}
		h.ServeHTTP(w, r)
	})
}

// sessionKey is where a request's session is kept in its context.
type sessionKey struct{}

// signed admits requests whose signature matches their TLS connection. It authenticates; it does not
// authorise.
func (s *Server) signed(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, ok := s.whole(w, r, s.bodyLimit(r))
		if !ok {
			return
		}
		exported, err := r.TLS.ExportKeyingMaterial(wire.ExporterLabel, nil, wire.ExporterBytes)
		if err != nil {
			problem(w, http.StatusUnauthorized, "%v", wire.ErrSignature)
			return
		}
		session, err := wire.CheckRequest(r.Header.Get(wire.HeaderKey), r.Header.Get(wire.HeaderSignature), exported, r.Method, r.RequestURI, body)
		if err != nil {
			problem(w, http.StatusUnauthorized, "%v", err)
			return
		}
		r = r.WithContext(context.WithValue(r.Context(), sessionKey{}, session))
		r.Body = io.NopCloser(bytes.NewReader(body))
		if s.isOnWrongRelay(r) {
			problem(w, http.StatusForbidden, "this relay connection belongs to another machine")
			return
		}
		s.noteDisplaced(r)
		h.ServeHTTP(w, r)
	})
}

// noteDisplaced raises an alarm when a request comes from a session that was replaced: a restarted
// machine would have lost that key. It checks only on arrival, because a long poll may outlive the
// boot that sent it.
func (s *Server) noteDisplaced(r *http.Request) {
	session, displaced := sessionOf(r), false
	s.cfg.Cluster.View(func(st *fleet.State) {
		displaced = st.MachineBySession(session) == nil && st.MachineByFormerSession(session) != nil
	})
	if !displaced {
		return
	}
	s.log.Warn("request from an agent whose session was replaced", "from", r.RemoteAddr, "pairing_code", wire.PairingCode(session))
	if _, err := s.cfg.Cluster.Propose(r.Context(), fleet.NoteDisplaced{SessionHash: session}); err != nil {
		s.log.Warn("failed to record a duplicate agent for a machine; will retry on the next request", "reason", err)
	}
}

// sessionOf is the session that a request was signed with, or "".
func sessionOf(r *http.Request) string {
	session, _ := r.Context().Value(sessionKey{}).(string)
	return session
}

// errNotAccepted refuses a report that neither continues a session nor may start one.
var errNotAccepted = errors.New("agent session rejected")

// admit decides whether a report continues a session or starts one with a claim code. A client with
// neither causes no log entry. Without quorum, it returns a netboot's genuine claim together with the error.
func (s *Server) admit(r *http.Request, req wire.ReportRequest, bootMAC string) (renew bool, c Claim, err error) {
	behind := s.lookUp(r.Context(), func(st *fleet.State) bool {
		renew = st.MachineBySession(sessionOf(r)) != nil
		return renew
	})
	if renew {
		return true, c, nil
	}
	refuse := func(why string) (bool, Claim, error) {
		// A node that is behind may just not know the session yet.
		return false, Claim{}, cmp.Or(behind, fmt.Errorf("%w: %s", errNotAccepted, why))
	}
	if s.cfg.Claim == nil || req.Claim == "" {
		return refuse("the agent has no claim code or session; reboot the machine")
	}
	if c, err = s.cfg.Claim(req.Claim); err != nil {
		return refuse(err.Error())
	}
	if m := relayedFor(r); m != nil && c.TicketOf != m.ID {
		return refuse("this relay connection belongs to another machine")
	}
	if c.Ticket != "" && behind != nil {
		return false, c, behind
	}
	if c.Ticket != "" {
		return false, c, s.checkTicket(r.Context(), c)
	}
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	switch mac := strings.ToLower(req.MAC); {
	case err != nil || !s.isNear(c.IP, from.Addr().Unmap()):
		return refuse("the claim code was issued to " + c.IP.String() + ", but the agent connected from another network; reboot the machine")
	case c.MAC == "" || c.MAC != mac && c.MAC != bootMAC:
		return refuse("the claim code was issued to the machine with MAC address " + c.MAC + "; reboot the machine")
	case behind != nil:
		return false, c, behind
	case s.cfg.Now().After(c.Expires) && s.waiting.presentedInTime(sessionOf(r), c):
		c.Expires = s.cfg.Now().Add(time.Minute) // only the outage has delayed it
	case s.cfg.Now().After(c.Expires):
		return refuse("the claim code expired; reboot the machine")
	}
	return false, c, nil
}

// checkTicket keeps a medium that was left in its drive out of the log.
func (s *Server) checkTicket(ctx context.Context, c Claim) (refusal error) {
	behind := s.lookUp(ctx, func(st *fleet.State) bool {
		refusal = st.Machine(c.TicketOf).CheckTicket(c.Ticket, s.cfg.Now())
		return refusal == nil
	})
	return cmp.Or(behind, refusal)
}

// isNear reports whether a code issued to one address may be used from another. Firmware and agent
// each request an address, and different nodes may have answered. Anyone on the machine's network
// could take its address anyway.
func (s *Server) isNear(given, from netip.Addr) bool {
	return given == from || s.cfg.SameNetwork != nil && s.cfg.SameNetwork(given, from)
}

// notAccepted reports whether a rule has refused a report permanently, so that only a reboot helps.
func (s *Server) notAccepted(session string, c Claim, err error) bool {
	switch fleet.ErrorCode(err) {
	case fleet.Precondition:
		return true
	case fleet.Conflict:
		used := false
		s.cfg.Cluster.View(func(st *fleet.State) {
			if u := st.UsedClaim(c.ID); u != nil {
				m := st.Machine(u.MachineID)
				used = u.SessionHash != session || m != nil && m.SessionHash != session
			}
		})
		return used
	}
	return errors.Is(err, errNotAccepted)
}
