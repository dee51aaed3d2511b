package images

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// lookupWait is how long a name may take to be looked up when a proxy is going to
// look it up anyway.
const lookupWait = 3 * time.Second

// route sends each request of a fetch, also those of redirects, on its way: to the
// host itself, or through the proxy that the environment names for it.
type route struct {
	f               *Fetcher
	direct, proxied *http.Transport
}

// RoundTrip makes one request.
func (r *route) RoundTrip(req *http.Request) (*http.Response, error) {
	proxy, err := r.f.proxy(req.URL)
	if err != nil {
		return nil, errors.New("invalid proxy setting in the node's environment; check HTTPS_PROXY and HTTP_PROXY")
	}
	if proxy == nil {
		return r.direct.RoundTrip(req)
	}
	if err := r.f.mayAskFor(req.Context(), req.URL.Hostname()); err != nil {
		return nil, err
	}
	resp, err := r.proxied.RoundTrip(req)
	if err != nil {
		return nil, fmt.Errorf("through the proxy %s: %w", proxy.Host, err)
	}
	return resp, nil
}

// Refuses says beforehand why a request to the URL would not be made, as far as this node can tell
// without connecting. A name that cannot be looked up now is not refused.
func (f *Fetcher) Refuses(ctx context.Context, u *url.URL) error {
	if proxy, err := f.proxy(u); err == nil && proxy != nil {
		return f.mayAskFor(ctx, u.Hostname())
	}
	ctx, cancel := context.WithTimeout(ctx, lookupWait)
	defer cancel()
	addresses, _ := f.resolver.LookupNetIP(ctx, "ip", u.Hostname())
	var refusal error
	for _, ip := range addresses {
		refusal = f.mayReach(ip)
		if refusal == nil {
			break // a request tries every address
		}
	}
	return refusal
}

// ownNames are names of the local host and of cloud metadata services.
var ownNames = []string{"localhost", "localhost.localdomain", "localhost6", "ip6-localhost", "ip6-loopback",
	"metadata", "metadata.google.internal", "metadata.goog", "instance-data", "instance-data.ec2.internal"}

// mayAskFor returns an error if a host must not be requested through a proxy. The proxy resolves
// and dials, so only the name, a literal address, and this node's own resolution can be checked.
func (f *Fetcher) mayAskFor(ctx context.Context, host string) error {
	// net/http normalises the name for the proxy: "１２７。0。0。1" becomes an address.
	if strings.ContainsFunc(host, func(r rune) bool { return r >= utf8.RuneSelf }) {
		return fmt.Errorf("%.80q contains characters that cannot be sent to a proxy; use the Punycode form of the hostname (xn--…)", host)
	}
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	if ip, err := netip.ParseAddr(host); err == nil {
		return f.mayReach(ip)
	}
	last := host[strings.LastIndexByte(host, '.')+1:]
	if strings.Trim(last, "0123456789") == "" || strings.HasPrefix(last, "0x") {
		// "127.1" and "0x7f000001" are addresses to some programs (inet_aton(3)).
		return fmt.Errorf("invalid hostname %.80q; use dotted decimal notation for IPv4 addresses", host)
	}
	if slices.Contains(ownNames, host) || last == "localhost" {
		return fmt.Errorf("%s is blocked because it is the node itself or a cloud metadata service", host)
	}
	ctx, cancel := context.WithTimeout(ctx, lookupWait)
	defer cancel()
	addresses, err := f.resolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil // behind a proxy, many nodes cannot resolve external names
	}
	for _, ip := range addresses {
		if err := f.mayReach(ip); err != nil {
			return err
		}
	}
	return nil
}
