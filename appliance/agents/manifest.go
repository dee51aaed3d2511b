package agents

import (
	"net/http"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// ManifestRoute is followed by an image's digest.
const ManifestRoute = "/manifest/"

// Manifests passes a request for a manifest to images only if it is signed by the agent of a machine that is approved
// for that image. Every viewer knows the digest, and the manifest's hashes are all that it takes to fetch the chunks.
//
// No refusal has the status 400, 404 or 412, because agents fail the install on those.
func (s *Server) Manifests(images http.Handler) http.Handler {
	return OverTLS(Alive(s.signed(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		digest := strings.TrimPrefix(r.URL.Path, ManifestRoute)
		var m *fleet.Machine
		var approved bool
		err := s.lookUp(r.Context(), func(st *fleet.State) bool {
			m = st.MachineBySession(sessionOf(r))
			approved = m != nil && s.isApprovedFor(st.Task(m.TaskID), digest)
			return approved
		})
		switch {
		case err != nil:
			s.refused(w, r, "manifest", wire.PairingCode(sessionOf(r)), err)
		case m == nil:
			problem(w, http.StatusUnauthorized, "unknown agent session; send the inventory report again")
		case !approved:
			problem(w, http.StatusForbidden, "machine %s has no approved install of this image", m.Name)
		default:
			images.ServeHTTP(w, r)
		}
	}))))
}

// isApprovedFor reports whether a task, which may be nil, is installing an image or has a valid approval to do so.
func (s *Server) isApprovedFor(t *fleet.Task, digest string) bool {
	if t == nil || t.Plan == nil || t.Plan.Image.Digest != digest {
		return false
	}
	return t.Status == wire.StatusInstalling || (t.Status == wire.StatusApproved && !t.Lapsed(s.cfg.Now()))
}
