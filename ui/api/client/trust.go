package client

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
)

// Authority is what a node's certificate has to be issued by: a fingerprint in hex, certificates in PEM
// or, if empty, this host's trust store.
type Authority string

// maxAuthorityFile is several times the size of a distribution's whole trust store.
const maxAuthorityFile = 4 << 20

// ErrOtherAuthority is the reason to refuse a node of another cluster.
var ErrOtherAuthority = errors.New("the node's CA does not match the expected CA")

// ReadAuthority takes a fingerprint, the path of a PEM file, or "".
func ReadAuthority(word string) (Authority, error) {
	if word == "" {
		return "", nil
	}
	digits := strings.Join(strings.Fields(strings.ReplaceAll(word, ":", "")), "")
	if sum, err := hex.DecodeString(digits); err == nil && len(sum) == sha256.Size {
		return Authority(hex.EncodeToString(sum)), nil
	}
	return readCertificates(word)
}

// readCertificates keeps only the certificates of a file, which may hold a private key too.
func readCertificates(path string) (Authority, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }()
	text, err := io.ReadAll(io.LimitReader(f, maxAuthorityFile))
	if err != nil {
		return "", err
	}
	var certs []byte
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			certs = append(certs, pem.EncodeToMemory(block)...)
		}
	}
	if !x509.NewCertPool().AppendCertsFromPEM(certs) {
		return "", errors.New("no PEM certificate found")
	}
	return Authority(certs), nil
}

// HTTP returns a client that trusts only this CA.
func (a Authority) HTTP() *http.Client {
	if a == "" {
		return http.DefaultClient
	}
	if roots := x509.NewCertPool(); roots.AppendCertsFromPEM([]byte(a)) {
		return httpWith(&tls.Config{RootCAs: roots})
	}
	return Pinned(string(a), nil)
}

func httpWith(config *tls.Config) *http.Client {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.TLSClientConfig = config
	return &http.Client{Transport: transport}
}

// Pinned returns a client that trusts only the CA with this fingerprint. If seen is set, it receives the node's
// certificate chain before verification.
func Pinned(fingerprint string, seen func([]*x509.Certificate) error) *http.Client {
	return httpWith(&tls.Config{
		MinVersion: tls.VersionTLS13,
		// Verified below: crypto/tls identifies roots by certificate, but people compare key hashes.
		InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			if seen != nil {
				if err := seen(s.PeerCertificates); err != nil {
					return err
				}
			}
			if err := verifyChain(s.PeerCertificates, s.ServerName, fingerprint); err != nil {
				return &tls.CertificateVerificationError{UnverifiedCertificates: s.PeerCertificates, Err: err}
			}
			return nil
		},
	})
}

// verifyChain checks that a certificate chain is valid for name and ends at the CA with this fingerprint.
func verifyChain(chain []*x509.Certificate, name, fingerprint string) error {
	roots, between := x509.NewCertPool(), x509.NewCertPool()
	found := false
	for _, c := range chain[1:] {
		sum := sha256.Sum256(c.RawSubjectPublicKeyInfo)
		if hex.EncodeToString(sum[:]) == fingerprint {
			roots.AddCert(c)
			found = true
		} else {
			between.AddCert(c)
		}
	}
	if !found {
		return ErrOtherAuthority
	}
	_, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: between, DNSName: name})
	return err
}
