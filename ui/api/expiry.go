package api

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// The periods for certificates are those of lpmos doctor.
const (
	expiryWarning      = 14 * 24 * time.Hour
	caExpiryWarning    = 180 * 24 * time.Hour
	expiredTokenListed = 7 * 24 * time.Hour
	// shortTokenLife is the life below which a token is meant to expire.
	shortTokenLife = 7 * 24 * time.Hour
)

func expiryTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

// countExpiries adds the credentials that are about to expire. They do not affect the node's health.
func (s *Server) countExpiries(stats *types.Stats) {
	now := s.cfg.Now()
	var tokens []*people.APIToken
	s.cfg.Cluster.View(func(st *fleet.State) { tokens = st.APITokens(now.Add(-expiredTokenListed)) })
	countExpiringTokens(stats, tokens, now)
	if s.cfg.Membership != nil {
		countExpiringCertificates(stats, s.cfg.Membership.Status(), now)
	}
}

func countExpiringTokens(stats *types.Stats, tokens []*people.APIToken, now time.Time) {
	slices.SortStableFunc(tokens, func(a, b *people.APIToken) int { return a.ExpiresAt.Compare(b.ExpiresAt) })
	for _, t := range tokens {
		life := t.ExpiresAt.Sub(t.CreatedAt).Round(time.Hour) // the expiry was chosen a moment before the creation
		warning := min(life/3, expiryWarning)
		if life < shortTokenLife || t.ExpiresAt.Sub(now) > warning {
			continue
		}
		text := "expires on "
		if !t.Open(now) {
			text = "expired on "
		}
		key := text + t.ID // so that the expiry itself is news for webhooks
		view.AddProblem(stats, types.ProblemToken, func() types.ProblemExample {
			return types.ProblemExample{Name: "API token", AdminName: t.Name, Key: key, Text: text + expiryTime(t.ExpiresAt),
				Fix: "an admin can replace it with lpmos token add, and remove it with lpmos token revoke"}
		})
	}
}

// countExpiringCertificates keeps a certificate after its expiry, which also raises an alarm. Otherwise, webhooks would
// report it as cleared.
func countExpiringCertificates(stats *types.Stats, cluster roster.Status, now time.Time) {
	add := func(nodeID, name string, expires time.Time, warning time.Duration, fix string) {
		if expires.IsZero() || expires.Sub(now) > warning {
			return
		}
		text := "expires on "
		if now.After(expires) {
			text = "expired on "
		}
		view.AddProblem(stats, types.ProblemCertificate, func() types.ProblemExample {
			return types.ProblemExample{Name: name, NodeID: nodeID, Key: name, Text: text + expiryTime(expires), Fix: fix}
		})
	}
	for _, m := range cluster.Members {
		d := m.Described
		if m.ID == cluster.Node {
			add("", "cluster CA", d.AuthorityExpires, caExpiryWarning,
				"plan a backup and a restore with --new-secret, which creates a new CA but loses BMC passwords, webhooks and "+
					"API tokens; keep the old cluster secret, which opens the recovery keys")
		}
		add(m.ID, "tls_cert of "+m.Name, d.TLSCertExpires, expiryWarning, "renew the certificate; the node reloads it automatically")
		if m.Reachable && d.CertificateExpires.Before(d.AuthorityExpires) { // no renewal outlasts the CA
			add(m.ID, "node certificate of "+m.Name, d.CertificateExpires, expiryWarning, "run lpmos node renew "+m.Name)
		}
	}
}
