package ui

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// Proxy describes the reverse proxies in front of the dashboard. The zero value means that there are none.
type Proxy struct {
	Public  *url.URL // where browsers reach them
	Trusted []netip.Prefix
}

func (p Proxy) trusts(addr netip.Addr) bool {
	return slices.ContainsFunc(p.Trusted, func(network netip.Prefix) bool { return network.Contains(addr) })
}

// hasPassedOn tells a trusted proxy's request from that of another program on its host.
func (p Proxy) hasPassedOn(r *http.Request) bool {
	return r.Header.Get("X-Forwarded-Proto") != "" && p.trusts(forwardedAddr(r.RemoteAddr))
}

// unwrap returns the request as the browser has sent it to the proxy.
func (p Proxy) unwrap(r *http.Request) *http.Request {
	// Each proxy appends to these lists, so all but their ends may be the client's invention.
	client := forwardedAddr(r.RemoteAddr)
	for _, text := range slices.Backward(headerList(r, "X-Forwarded-For")) {
		before := forwardedAddr(text)
		if !p.trusts(client) || !before.IsValid() {
			break
		}
		client = before
	}
	schemes := headerList(r, "X-Forwarded-Proto")
	scheme := strings.ToLower(strings.TrimSpace(schemes[len(schemes)-1]))
	return auth.ThroughProxy(r, p.Public.Host, client, scheme == "https" || scheme == "wss") // Traefik says wss
}

func headerList(r *http.Request, name string) []string {
	return strings.Split(strings.Join(r.Header.Values(name), ","), ",")
}

// forwardedAddr reads an address with or without a port. It is invalid if the text is none.
func forwardedAddr(text string) netip.Addr {
	text = strings.TrimSpace(text)
	addr, err := netip.ParseAddr(text)
	if err != nil {
		withPort, _ := netip.ParseAddrPort(text)
		addr = withPort.Addr()
	}
	return addr.Unmap().WithZone("")
}

// proxyAdvice says what to set. It is empty for a request that shows no sign of a proxy which is set up wrongly.
func proxyAdvice(r *http.Request) string {
	page := r.Header.Get("Origin")
	elsewhere := page != "" && !auth.IsOwnOrigin(r)
	forwarded := r.Header.Get("X-Forwarded-For") != "" || r.Header.Get("X-Forwarded-Proto") != ""
	switch {
	case elsewhere && auth.IsThroughProxy(r):
		return fmt.Sprintf("the dashboard was opened at %.100q, but this node's public_url is %s; open that URL, or correct the setting", page, auth.Origin(r))
	case elsewhere, forwarded && !auth.IsThroughProxy(r):
		return fmt.Sprintf("behind a reverse proxy, set public_url to the dashboard's external URL and add %s to trusted_proxies "+
			"in the node's configuration; the proxy must send X-Forwarded-Proto and X-Forwarded-For", auth.AddressOf(r))
	case r.Header.Get("Sec-WebSocket-Key") != "" && r.Header.Get("Upgrade") == "":
		return "a proxy is not forwarding WebSockets; it must use HTTP/1.1 and forward the Upgrade and Connection headers"
	}
	return ""
}

// explainSocket is POST /ws/why. Browsers do not tell a page why its socket was refused, so it asks here.
func explainSocket(w http.ResponseWriter, r *http.Request) {
	if auth.IsOwnOrigin(r) {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	refuseOrigin(w, r)
}

func refuseOrigin(w http.ResponseWriter, r *http.Request) {
	types.NewProblem(http.StatusForbidden, withAdvice("the request's origin does not match this node", r)).WriteTo(w)
}

func withAdvice(text string, r *http.Request) string {
	return strings.TrimSuffix(text+": "+proxyAdvice(r), ": ")
}

// signInWouldGoAstray reports whether the identity provider would send the browser back to another address than its page's.
func signInWouldGoAstray(r *http.Request) bool {
	return r.URL.Path == "/api/v1/sso/start" && strings.HasPrefix(r.Header.Get("Origin"), "https://") && !auth.IsOwnOrigin(r)
}
