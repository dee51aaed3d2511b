package auth

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"strings"
)

// proxiedKey holds, for a request of a trusted proxy, whether the browser has used TLS.
type proxiedKey struct{}

// ThroughProxy returns a trusted proxy's request as its client has sent it.
func ThroughProxy(r *http.Request, host string, client netip.Addr, encrypted bool) *http.Request {
	r = r.WithContext(context.WithValue(r.Context(), proxiedKey{}, encrypted))
	r.Host, r.RemoteAddr = host, netip.AddrPortFrom(client, 0).String()
	return r
}

// IsThroughProxy reports whether the request is from ThroughProxy.
func IsThroughProxy(r *http.Request) bool { return r.Context().Value(proxiedKey{}) != nil }

// Encrypted reports whether the client has used TLS.
func Encrypted(r *http.Request) bool {
	encrypted, proxied := r.Context().Value(proxiedKey{}).(bool)
	return encrypted || !proxied && r.TLS != nil
}

// Exposed reports whether a request came in the clear from elsewhere.
func Exposed(r *http.Request) bool {
	if Encrypted(r) {
		return false
	}
	tcp, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return IsThroughProxy(r) || ok && !tcp.IP.IsLoopback()
}

// Origin is the address at which a request has reached the node. The listener has checked its host.
func Origin(r *http.Request) string {
	if Encrypted(r) {
		return "https://" + r.Host
	}
	return "http://" + r.Host
}

// IsOwnOrigin reports whether the Origin header is present and exactly this node's.
func IsOwnOrigin(r *http.Request) bool {
	page := r.Header.Get("Origin") // the command line keeps a port that browsers leave out
	return strings.EqualFold(page, Origin(r)) || IsThroughProxy(r) && strings.EqualFold(page, Origin(r)+":443")
}
