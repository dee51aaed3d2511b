package provider

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"time"
)

// A company's provider is often internal, so private addresses are dialled. What keeps a provider's
// description from pointing a node at other services is that everything is HTTPS with a verified
// certificate, and that no redirect is followed. Only an issuer on loopback may use loopback and plain HTTP.

const (
	requestTime = 10 * time.Second
	maxAnswer   = 1 << 20
)

// metadataServices are those of clouds that are not at a link-local address.
var metadataServices = []string{"fd00:ec2::254", "100.100.100.200"}

// CheckIssuer says why an address cannot be an issuer. It connects to nothing.
func CheckIssuer(issuer string) error {
	u, err := url.Parse(issuer)
	switch {
	case err != nil || u.Hostname() == "" || u.User != nil || strings.ContainsAny(issuer, "?# "):
		return errors.New("the issuer must have the form https://HOST/PATH, without a username, query or fragment")
	case strings.Contains(u.Path, "/.well-known/"):
		return errors.New("specify the issuer URL without /.well-known/openid-configuration")
	case u.Scheme != "https" && (u.Scheme != "http" || !isLoopback(u)):
		return errors.New("the issuer must use https unless it is on the node's loopback address")
	}
	if addr, err := netip.ParseAddr(u.Hostname()); err == nil {
		return mayDial(addr, true)
	}
	return nil
}

// CheckCA says why text cannot be the certificates of authorities.
func CheckCA(text string) error {
	_, err := authorities(text)
	return err
}

// authorities returns nil, which stands for the host's own, for empty text.
func authorities(text string) (*x509.CertPool, error) {
	if text == "" {
		return nil, nil
	}
	if strings.Contains(text, "PRIVATE KEY") {
		return nil, errors.New("the PEM data contains a private key; provide only the CA certificate")
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM([]byte(text)) {
		return nil, errors.New("no certificate found; provide the CA certificate in PEM format, starting with -----BEGIN CERTIFICATE-----")
	}
	return pool, nil
}

func isLoopback(u *url.URL) bool {
	addr, err := netip.ParseAddr(u.Hostname())
	return strings.EqualFold(u.Hostname(), "localhost") || err == nil && addr.IsLoopback()
}

func onLoopback(address string) bool {
	u, err := url.Parse(address)
	return err == nil && isLoopback(u)
}

// checkEndpoint refuses an address from the provider's description.
func checkEndpoint(issuer, endpoint string) error {
	u, err := url.Parse(endpoint)
	switch {
	case err != nil || u.Hostname() == "":
	case isLoopback(u) && !onLoopback(issuer):
	case u.Scheme == "https", u.Scheme == "http" && isLoopback(u):
		return nil
	}
	return fmt.Errorf("the identity provider's endpoint %.200q must be an https URL on a remote host", endpoint)
}

func mayDial(addr netip.Addr, loopback bool) error {
	addr = addr.Unmap().WithZone("")
	switch {
	case addr.IsLoopback() && loopback:
		return nil
	case addr.IsLoopback():
		return fmt.Errorf("%s is a loopback address, which is allowed only if the issuer URL uses localhost or a loopback address", addr)
	case !addr.IsGlobalUnicast() || slices.Contains(metadataServices, addr.String()):
		return fmt.Errorf("connections to %s are not allowed: it is a link-local, multicast or cloud metadata address", addr)
	}
	return nil
}

// guarded makes the requests to one provider.
type guarded struct {
	issuer string
	roots  *x509.CertPool
}

func newClient(issuer, ca string) (*http.Client, error) {
	roots, err := authorities(ca)
	if err != nil {
		return nil, err
	}
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &http.Client{Transport: guarded{issuer, roots}, Timeout: requestTime, CheckRedirect: stay}, nil
}

func (g guarded) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := checkEndpoint(g.issuer, r.URL.String()); err != nil {
		return nil, err
	}
	proxy, err := http.ProxyFromEnvironment(r)
	if err != nil {
		return nil, err
	}
	var dialer net.Dialer
	if proxy == nil { // a proxy is where the operator has put it
		dialer.Control = g.checkDial
	}
	transport := &http.Transport{Proxy: http.ProxyURL(proxy), DialContext: dialer.DialContext, DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{RootCAs: g.roots, MinVersion: tls.VersionTLS12}}
	res, err := transport.RoundTrip(r)
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		return nil, fmt.Errorf("%w; specify the identity provider's CA certificate with lpmos sso set --ca-file", err)
	}
	if err != nil {
		return nil, err
	}
	// The library would quote the whole body in its error.
	if r.Method == http.MethodGet && res.StatusCode != http.StatusOK {
		_ = res.Body.Close()
		return nil, fmt.Errorf("the server returned HTTP %d", res.StatusCode)
	}
	res.Body = http.MaxBytesReader(nil, res.Body, maxAnswer)
	return res, nil
}

// checkDial validates the target address after DNS resolution.
func (g guarded) checkDial(_, address string, _ syscall.RawConn) error {
	target, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	return mayDial(target.Addr(), onLoopback(g.issuer))
}
