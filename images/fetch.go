package images

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
)

const (
	// maxRedirects is how many redirects a fetch follows.
	maxRedirects = 5
	// fetchWait is the timeout of each step: connect, handshake, first byte, and every later read.
	fetchWait = time.Minute
)

// Fetcher downloads images. Users choose the URL, so it refuses addresses that only the node can
// reach: the node itself, and link-local addresses, where clouds serve their machines'
// credentials.
type Fetcher struct {
	allow    []netip.Prefix
	own      func() ([]net.Addr, error)
	proxy    func(*url.URL) (*url.URL, error) // nil: connect directly
	resolver *net.Resolver                    // nil: the host's own
	pause    func(context.Context, time.Duration) error
	client   *http.Client
	onRetry  func(notice string) // nil if the first request is not repeated
}

// NewFetcher returns a Fetcher. The addresses of allow may be fetched from although they would be
// refused. A proxy is used if the environment names one (HTTPS_PROXY, HTTP_PROXY, NO_PROXY).
func NewFetcher(allow []netip.Prefix) *Fetcher {
	f := &Fetcher{allow: allow, own: net.InterfaceAddrs, pause: plain.Sleep, proxy: func(u *url.URL) (*url.URL, error) {
		return http.ProxyFromEnvironment(&http.Request{URL: u})
	}}
	f.client = f.clientWith(nil)
	return f
}

// Transport makes requests to other URLs that users choose, under the same rules.
func (f *Fetcher) Transport() http.RoundTripper { return f.client.Transport }

// clientWith makes the client; a resolver is given by tests.
func (f *Fetcher) clientWith(resolver *net.Resolver) *http.Client {
	f.resolver = resolver
	// Check the address when dialling: a name that was resolved earlier could have changed.
	checked := net.Dialer{Timeout: fetchWait, Resolver: resolver, ControlContext: func(_ context.Context, _, address string, _ syscall.RawConn) error {
		return f.mayDial(address)
	}}
	// A proxy is where the operator has put it, which may be this very host.
	free := net.Dialer{Timeout: fetchWait, Resolver: resolver}
	r := &route{f: f, direct: transport(&checked), proxied: transport(&free)}
	r.proxied.Proxy = func(req *http.Request) (*url.URL, error) { return f.proxy(req.URL) }
	return &http.Client{Transport: r, CheckRedirect: stay}
}

func transport(dialer *net.Dialer) *http.Transport {
	return &http.Transport{
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := dialer.DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return &patientConn{c}, nil
		},
		TLSHandshakeTimeout: fetchWait, ResponseHeaderTimeout: fetchWait, MaxResponseHeaderBytes: 64 << 10,
		DisableKeepAlives: true, ForceAttemptHTTP2: false,
	}
}

// stay follows redirects within a host. Without a digest, the origin is all that vouches for the
// bytes.
func stay(next *http.Request, via []*http.Request) error {
	if next.URL.Host != via[0].URL.Host {
		return &strayed{fmt.Sprintf("redirected from %s to another host, %.80s", via[0].URL.Host, next.URL.Host), next.URL.Scheme == "https"}
	}
	if via[len(via)-1].URL.Scheme == "https" && next.URL.Scheme != "https" {
		return &strayed{how: "redirected from https to http"}
	}
	return wander(next, via)
}

// strayed is a redirect that was not followed.
type strayed struct {
	how     string
	byHTTPS bool
}

func (e *strayed) Error() string { return e.how }

// LeftHost reports whether Open has refused a redirect that it would follow to one of its ownHosts.
func LeftHost(err error) bool {
	refused, ok := errors.AsType[*strayed](err)
	return ok && refused.byHTTPS
}

// wander follows redirects to any host, as a mirror's: the bytes are checked.
func wander(next *http.Request, via []*http.Request) error {
	if len(via) > maxRedirects {
		return fmt.Errorf("more than %d redirects", maxRedirects)
	}
	next.Header.Del("Referer") // the query may contain a secret
	return checkURL(next.URL)
}

// mayDial returns an error if an address must not be fetched from.
func (f *Fetcher) mayDial(address string) error {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return fmt.Errorf("invalid download address %.80q", address)
	}
	return f.mayReach(at.Addr())
}

func (f *Fetcher) mayReach(ip netip.Addr) error {
	ip = ip.WithZone("").Unmap()
	if slices.ContainsFunc(f.allow, func(p netip.Prefix) bool { return p.Contains(ip) }) {
		return nil
	}
	if inner, ok := embedded(ip); ok {
		return fmt.Errorf("%s is a translated address for %s; use that address directly", ip, inner)
	}
	switch {
	case ip.IsLoopback(), ip.IsUnspecified(), zeroNet.Contains(ip):
		return fmt.Errorf("%s is the node itself, which is blocked unless fetch_from allows it", ip)
	case ip.IsLinkLocalUnicast(), slices.Contains(metadata, ip):
		return fmt.Errorf("%s is a link-local or cloud metadata address, which is blocked unless fetch_from allows it", ip)
	case ip.IsMulticast(), ip == netip.AddrFrom4([4]byte{255, 255, 255, 255}):
		return fmt.Errorf("%s is not a unicast address", ip)
	}
	own, err := f.own()
	if err != nil {
		return fmt.Errorf("cannot list this node's IP addresses: %w", err)
	}
	for _, a := range own {
		if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().Unmap() == ip {
			return fmt.Errorf("%s is the node itself, which is blocked unless fetch_from allows it", ip)
		}
	}
	return nil
}

var (
	zeroNet = netip.MustParsePrefix("0.0.0.0/8")
	// Cloud metadata addresses outside 169.254.0.0/16.
	metadata = []netip.Addr{netip.MustParseAddr("100.100.100.200"), netip.MustParseAddr("192.0.0.192"), netip.MustParseAddr("fd00:ec2::254"), netip.MustParseAddr("fd20:ce::254")}
	// IPv6 prefixes that embed an IPv4 address and may be translated to it.
	translations = []netip.Prefix{netip.MustParsePrefix("64:ff9b::/96"), netip.MustParsePrefix("::/96"), netip.MustParsePrefix("::ffff:0:0:0/96")}
)

// embedded is the IPv4 address in an IPv6 address that stands for one.
func embedded(ip netip.Addr) (netip.Addr, bool) {
	b := ip.As16()
	switch {
	case !ip.Is6() || ip.IsLoopback() || ip.IsUnspecified():
		return netip.Addr{}, false
	case slices.ContainsFunc(translations, func(p netip.Prefix) bool { return p.Contains(ip) }):
		return netip.AddrFrom4([4]byte(b[12:])), true
	case b[0] == 0x20 && b[1] == 0x02: // 6to4
		return netip.AddrFrom4([4]byte(b[2:6])), true
	}
	return netip.Addr{}, false
}

// patientConn times out only when no bytes arrive.
type patientConn struct{ net.Conn }

func (c *patientConn) Read(b []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(fetchWait)); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

// Fetch asks for an image at a URL. The body is to be given to Import and
// closed; size is its length in bytes, 0 when the server does not say. Only
// http and https are spoken, a redirect may not leave the host it came from,
// and more than maxBytes bytes (0: no limit) are an error.
func (f *Fetcher) Fetch(ctx context.Context, rawURL string, maxBytes uint64) (body io.ReadCloser, size uint64, err error) {
	return f.fetch(ctx, rawURL, maxBytes, false)
}

// FetchKnown is Fetch of a file whose digest is known and will be checked: redirects
// may lead to other hosts.
func (f *Fetcher) FetchKnown(ctx context.Context, rawURL string, maxBytes uint64) (body io.ReadCloser, size uint64, err error) {
	return f.fetch(ctx, rawURL, maxBytes, true)
}

func (f *Fetcher) fetch(ctx context.Context, rawURL string, maxBytes uint64, known bool) (io.ReadCloser, uint64, error) {
	body, size, err := f.Open(ctx, rawURL, maxBytes, known)
	if errors.As(err, new(*strayed)) {
		return nil, 0, fmt.Errorf("cannot download image: %w; to follow the redirect, specify the file's SHA-256, SHA-512 or a checksum list", err)
	}
	if err != nil {
		return nil, 0, fmt.Errorf("cannot download image: %w", err)
	}
	return body, size, nil
}

// Open is FetchKnown if known, and otherwise Fetch, for any kind of file: its errors give no advice.
// A redirect may also lead to one of the publisher's ownHosts, by https.
func (f *Fetcher) Open(ctx context.Context, rawURL string, maxBytes uint64, known bool, ownHosts ...string) (io.ReadCloser, uint64, error) {
	client := *f.client
	client.CheckRedirect = func(next *http.Request, via []*http.Request) error {
		toOwnHost := next.URL.Scheme == "https" && slices.Contains(ownHosts, next.URL.Host)
		if known || toOwnHost {
			return wander(next, via)
		}
		return stay(next, via)
	}
	resp, err := f.getFile(ctx, &client, rawURL)
	if err != nil {
		return nil, 0, err
	}
	size := uint64(max(resp.ContentLength, 0))
	if maxBytes > 0 && size > maxBytes {
		resp.Body.Close()
		return nil, 0, fmt.Errorf("%d MiB exceeds the limit of %d MiB", size>>20, maxBytes>>20)
	}
	whole := newResuming(f, &client, resp, known)
	if maxBytes == 0 {
		return whole, size, nil
	}
	return &limitedBody{ReadCloser: whole, left: maxBytes, limit: maxBytes}, size, nil
}

// statusError is an unexpected HTTP status.
type statusError struct {
	host string
	code int
}

func (e *statusError) Error() string {
	return fmt.Sprintf("%s returned %d %s", e.host, e.code, http.StatusText(e.code))
}

// get requests a file without content encoding. Its error names only the host: all viewers see it,
// and the rest of the URL may contain a secret.
func get(ctx context.Context, client *http.Client, rawURL string) (*http.Response, error) {
	u, err := url.Parse(rawURL)
	if err != nil {
		return nil, errors.Unwrap(err)
	}
	if err := checkURL(u); err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, errors.New("invalid URL")
	}
	return do(client, req)
}

func do(client *http.Client, req *http.Request) (*http.Response, error) {
	req.Header.Set("Accept-Encoding", "identity") // its digest may have been stated
	resp, err := client.Do(req)
	if err != nil {
		if asked := new(url.Error); errors.As(err, &asked) {
			err = asked.Err
		}
		return nil, fmt.Errorf("request to %s failed: %w", req.URL.Host, err)
	}
	return resp, nil
}

// checkURL allows what Fetch may speak to.
func checkURL(u *url.URL) error {
	switch {
	case u.Scheme != "http" && u.Scheme != "https":
		return fmt.Errorf("unsupported URL scheme %.20q; use http or https", u.Scheme)
	case u.Hostname() == "":
		return errors.New("the URL has no host")
	}
	return nil
}

// limitedBody fails, rather than ends, when a server sends too much.
type limitedBody struct {
	io.ReadCloser
	left, limit uint64
}

// Read reads up to the limit.
func (b *limitedBody) Read(p []byte) (int, error) {
	if b.left == 0 {
		var one [1]byte
		n, err := b.ReadCloser.Read(one[:])
		if n > 0 {
			return 0, fmt.Errorf("the server sent more than the limit of %d MiB", b.limit>>20)
		}
		return 0, err
	}
	if uint64(len(p)) > b.left {
		p = p[:b.left]
	}
	n, err := b.ReadCloser.Read(p)
	b.left -= uint64(n)
	return n, err
}
