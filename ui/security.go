package ui

import (
	"cmp"
	"mime"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// policy lets the page load nothing from anywhere else, run no script but its
// own files, and be framed by nobody.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; " +
	"base-uri 'none'; form-action 'self'; frame-ancestors 'none'"

// adviceEvery is how often the log says that a proxy is set up wrongly.
const adviceEvery = 10 * time.Minute

// guard is the handler that secure returns.
type guard struct {
	http.Handler
	public *url.URL                 // may be nil
	hosts  atomic.Pointer[[]string] // lower case
}

// SetHosts replaces Config.Hosts while the dashboard is being served.
func (u *UI) SetHosts(names []string) { u.handler.(*guard).setHosts(names) }

func (g *guard) setHosts(names []string) {
	hosts := make([]string, len(names))
	for i, h := range names {
		hosts[i] = strings.ToLower(h)
	}
	g.hosts.Store(&hosts)
}

// secure checks the Host header, refuses cross-site writes and sets the security headers.
func secure(cfg Config, next http.Handler) *guard {
	cross := http.NewCrossOriginProtection()
	cross.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		types.NewProblem(http.StatusForbidden, "cross-site requests are not allowed; use this node's dashboard").WriteTo(w)
	}))
	inner := cross.Handler(noForms(next))
	g := &guard{public: cfg.Proxy.Public}
	g.setHosts(cfg.Hosts)
	seldom := &rate.Sometimes{Interval: adviceEvery}
	g.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		// An unknown name may be another site's, pointed at this node (DNS rebinding). An IP address cannot
		// be.
		named := g.answersTo(r)
		if cfg.Proxy.hasPassedOn(r) {
			r = cfg.Proxy.unwrap(r)
		}
		advice := proxyAdvice(r)
		if advice != "" {
			seldom.Do(func() {
				cfg.API.Logger.Warn("a request appears to come through a reverse proxy that is not configured for the dashboard", "next", advice)
			})
		}
		if !named {
			types.NewProblem(http.StatusMisdirectedRequest, "this node does not accept requests for that hostname; "+
				cmp.Or(advice, "use the node's address, or add the hostname to hosts in its configuration; a proxy must forward the Host header")).WriteTo(w)
			return
		}
		if auth.Exposed(r) {
			toTLS(w, r)
			return
		}
		if signInWouldGoAstray(r) {
			refuseOrigin(w, r)
			return
		}
		if auth.Encrypted(r) {
			h.Set("Strict-Transport-Security", "max-age=31536000")
		}
		inner.ServeHTTP(w, r)
	})
	return g
}

// noForms refuses writes that an HTML form could have sent.
func noForms(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if writes(r.Method) && formType(r.Header.Get("Content-Type")) {
			types.NewProblem(http.StatusUnsupportedMediaType, "form submissions are not accepted; send JSON as application/json, or an image as application/octet-stream").WriteTo(w)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// toTLS handles plain HTTP from another host. Pages are redirected. Requests that may carry
// credentials are refused, so that the sender learns that they were unencrypted.
func toTLS(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("X-Forwarded-Proto") == "https" { // a redirect would go round in circles
		types.NewProblem(http.StatusUpgradeRequired, withAdvice("this node accepts plain HTTP only from localhost and trusted proxies", r)).WriteTo(w)
		return
	}
	if writes(r.Method) || r.Header.Get("Authorization") != "" {
		types.NewProblem(http.StatusUpgradeRequired, "use https to reach this node from other hosts; this request was sent in the clear, so change any password or token it contained").WriteTo(w)
		return
	}
	w.Header().Set("Location", "https://"+r.Host+r.URL.RequestURI())
	w.WriteHeader(http.StatusPermanentRedirect)
}

func writes(method string) bool {
	return method != http.MethodGet && method != http.MethodHead && method != http.MethodOptions && method != http.MethodTrace
}

// formType reports whether any site can send this type without a preflight (the Fetch standard's
// CORS-safelisted types).
func formType(header string) bool {
	kind, _, _ := mime.ParseMediaType(header)
	return kind == "text/plain" || kind == "multipart/form-data" || kind == "application/x-www-form-urlencoded"
}

// answersTo reports whether a request names this node by a configured name, or by the address at which it has arrived.
func (g *guard) answersTo(r *http.Request) bool {
	name := (&url.URL{Host: r.Host}).Hostname()
	own, isTCP := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	isOwn := isTCP && own.IP.Equal(net.ParseIP(name))
	isPublic := g.public != nil && strings.EqualFold(name, g.public.Hostname())
	return isOwn || isPublic || ourHost(r.Host, *g.hosts.Load())
}

// ourHost reports whether a Host header names this node.
func ourHost(host string, hosts []string) bool {
	name := host
	if h, _, err := net.SplitHostPort(host); err == nil {
		name = h
	}
	name = strings.ToLower(strings.TrimSuffix(strings.Trim(name, "[]"), "."))
	if name == "localhost" || slices.Contains(hosts, name) {
		return true
	}
	addr, err := netip.ParseAddr(name)
	return err == nil && (addr.IsLoopback() || len(hosts) == 0)
}
