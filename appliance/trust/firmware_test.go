package trust

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/netip"
	"testing"
	"time"
)

// Firmware that lacks elliptic curves and trusts only the CA reaches the node only at the address in
// its certificate.
func TestFirmwareBelievesTheNodeAtItsAddress(t *testing.T) {
	t.Parallel()
	secret := NewSecret()
	made, err := NewFirmwareCA("c1")
	if err != nil {
		t.Fatal(err)
	}
	sealed := made.Seal(secret)
	ca, err := OpenFirmwareCA("c1", made.Certificate(), sealed, secret)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := OpenFirmwareCA("c1", made.Certificate(), sealed, NewSecret()); err == nil {
		t.Error("it opens with another secret")
	}
	if _, err := OpenFirmwareCA("c2", made.Certificate(), sealed, secret); err == nil {
		t.Error("it opens for another cluster")
	}
	cert, err := ca.ForFirmware([]netip.Addr{netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.1.0.1")})
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	root, err := x509.ParseCertificate(ca.Certificate())
	if err != nil {
		t.Fatal(err)
	}
	roots.AddCert(root)
	for _, year := range []int{2021, 2049} { // a node whose clock is wrong makes the same
		if _, err := cert.Leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: time.Date(year, 6, 1, 0, 0, 0, 0, time.UTC)}); err != nil {
			t.Errorf("in %d: %v", year, err)
		}
	}
	suites := []uint16{tls.TLS_RSA_WITH_AES_128_GCM_SHA256}
	for name, want := range map[string]bool{"10.0.0.1": true, "10.1.0.1": true, "10.0.0.2": false} {
		here, there := net.Pipe()
		go func() {
			_ = tls.Server(there, &tls.Config{Certificates: []tls.Certificate{*cert}, CipherSuites: suites, MaxVersion: tls.VersionTLS12}).Handshake()
			there.Close()
		}()
		err := tls.Client(here, &tls.Config{RootCAs: roots, ServerName: name, CipherSuites: suites, MaxVersion: tls.VersionTLS12}).Handshake()
		if here.Close(); (err == nil) != want {
			t.Errorf("by %s: %v", name, err)
		}
	}
}
