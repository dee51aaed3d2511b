package auth

import (
	"net/http"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// Browsers send secureCookie only to this exact host, and only over TLS (RFC 6265bis section 4.1.3.2).
const secureCookie = "__Host-lpmos"

// CookieName is the name of the session cookie. Over plain HTTP, which is only served on loopback, it
// includes the cluster's ID: cookies ignore ports, and one host may run several test clusters.
func (a *Authenticator) CookieName(r *http.Request) string {
	if Encrypted(r) {
		return secureCookie
	}
	id := "00000000"
	a.cfg.Cluster.View(func(s *fleet.State) {
		if c := s.Cluster(); c != nil && len(c.ID) >= 8 {
			id = c.ID[:8]
		}
	})
	return "lpmos-" + id
}

// Cookie gives a browser its session, or with an empty secret takes it away.
func (a *Authenticator) Cookie(r *http.Request, secret string) *http.Cookie {
	c := &http.Cookie{Name: a.CookieName(r), Value: secret, Path: "/", HttpOnly: true, Secure: Encrypted(r), SameSite: http.SameSiteStrictMode}
	if secret == "" {
		c.MaxAge = -1
	}
	return c
}
