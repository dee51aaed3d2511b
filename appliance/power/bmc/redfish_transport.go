package bmc

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"sync/atomic"
	"time"
)

// maxAnswer is the size of the largest Redfish resource that is read. Real ones have tens of kilobytes.
const maxAnswer = 1 << 20

// transport carries requests to one address, with a pin, limits and a kept connection.
type transport struct {
	addr     netip.AddrPort
	dialer   Dialer
	patience patience
	http     *http.Transport
	carrier  http.RoundTripper // http, unless the BMC is in this process
	pin      atomic.Pointer[string]
}

func newTransport(target Target, p patience) *transport {
	t := &transport{addr: target.addrPort(Redfish), dialer: target.Dial, patience: p}
	if target.Pin != "" {
		t.pin.Store(&target.Pin)
	}
	t.http = &http.Transport{
		DialTLSContext:         t.dial,
		DisableCompression:     true, // it spoils the ETags of iDRACs
		IdleConnTimeout:        4 * time.Second,
		MaxResponseHeaderBytes: 64 << 10,
	}
	t.carrier = t.http
	if target.InProcess != nil {
		t.carrier = target.InProcess
		t.pin.Store(new("")) // there is no certificate
	}
	return t
}

func (t *transport) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	// Old BMCs have only RSA key exchange, which Go offers only when it is named.
	suites := []uint16{
		tls.TLS_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_RSA_WITH_AES_256_GCM_SHA384,
		tls.TLS_RSA_WITH_AES_128_CBC_SHA, tls.TLS_RSA_WITH_AES_256_CBC_SHA,
	}
	for _, suite := range tls.CipherSuites() {
		suites = append(suites, suite.ID)
	}
	ctx, cancel := context.WithTimeout(ctx, t.patience.contact) // includes the handshake
	defer cancel()
	raw, err := t.dialer.dial(ctx, "tcp", t.addr)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(raw, &tls.Config{
		InsecureSkipVerify: true, // self-signed, and the clock may be wrong: the pin decides
		VerifyConnection:   t.checkPin,
		MinVersion:         tls.VersionTLS10,
		CipherSuites:       suites,
	})
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = raw.Close()
		return nil, err
	}
	return conn, nil
}

// checkPin is part of every handshake, so nothing is sent to a BMC that fails it.
func (t *transport) checkPin(state tls.ConnectionState) error {
	sum := sha256.Sum256(state.PeerCertificates[0].RawSubjectPublicKeyInfo)
	seen := hex.EncodeToString(sum[:])
	t.pin.CompareAndSwap(nil, &seen)
	if *t.pin.Load() == seen {
		return nil
	}
	return &Error{
		Kind: KindCertificate,
		Text: "the BMC certificate changed, so the password was not sent",
		Hint: "If the BMC was reset or replaced, an admin can trust the new certificate. Otherwise, check whether another device is using the address.",
		Pin:  seen,
	}
}

// RoundTrip reads the whole answer, so its body holds nothing open.
func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	if !t.isOwn(req.URL) {
		return nil, &Error{Kind: KindRefused, Text: "the BMC redirects to another address", Hint: "Use the BMC's direct address instead of a proxy or chassis manager."}
	}
	ctx, cancel := context.WithTimeout(req.Context(), t.patience.answer)
	defer cancel()
	resp, err := t.carrier.RoundTrip(req.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer+1))
	if err != nil {
		return nil, err
	}
	if len(body) > maxAnswer {
		return nil, &Error{Kind: KindRefused, Text: "the BMC response exceeds the limit of 1 MiB", Hint: hintRefused}
	}
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return resp, nil
}

func (t *transport) isOwn(u *url.URL) bool {
	addr, err := netip.ParseAddrPort(net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443")))
	return err == nil && addr == t.addr && u.Scheme == "https"
}

// checkRedirect stops loops, and redirects that would turn a command into a GET that seems to succeed.
func checkRedirect(req *http.Request, via []*http.Request) error {
	if len(via) > 3 || req.Method != via[0].Method {
		return http.ErrUseLastResponse
	}
	return nil
}

// pathOf keeps only the path of a link. BMCs write their own host names into some.
func pathOf(link string) (string, error) {
	u, err := url.Parse(link)
	if err != nil || u.Path == "" || u.RequestURI()[0] != '/' {
		return "", errors.New("a link is missing or invalid")
	}
	return u.RequestURI(), nil
}
