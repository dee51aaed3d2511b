// Package pin identifies a machine's cluster by the hash of its certificate authority's public
// key, which the machine gets at boot. It uses neither a trust store nor the machine's clock,
// which may be years off if the battery is dead.
package pin

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base32"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Pin is the SHA-256 of the public key (SubjectPublicKeyInfo) of a cluster's
// authority.
type Pin [sha256.Size]byte

// Parse reads a pin as String writes it: 64 lower-case hex digits.
func Parse(text string) (Pin, error) {
	var p Pin
	if len(text) != hex.EncodedLen(len(p)) || strings.ToLower(text) != text {
		return Pin{}, fmt.Errorf("the cluster CA pin must be %d lowercase hex digits", hex.EncodedLen(len(p)))
	}
	if _, err := hex.Decode(p[:], []byte(text)); err != nil {
		return Pin{}, fmt.Errorf("the cluster CA pin must be %d lowercase hex digits", hex.EncodedLen(len(p)))
	}
	if p == (Pin{}) {
		return Pin{}, errors.New("the cluster CA pin cannot be all zeros")
	}
	return p, nil
}

// Of takes the pin from the certificate of an authority.
func Of(ca *x509.Certificate) Pin { return sha256.Sum256(ca.RawSubjectPublicKeyInfo) }

// String formats the pin for the kernel command line.
func (p Pin) String() string { return hex.EncodeToString(p[:]) }

// Cluster is the id of the cluster, which is made from its authority's key.
func (p Pin) Cluster() string {
	return strings.ToLower(base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(p[:16]))
}

// What a certificate may be for: the first part of its only name.
const (
	Node  = "node"  // node.NODE.CLUSTER.lpmos.internal: a node speaks with it
	Grant = "grant" // grant.CLUSTER.lpmos.internal: grants are signed with it
)

// suffix ends every name that an authority of ours certifies.
const suffix = ".lpmos.internal"

// Verifier decides which peers to trust.
type Verifier struct {
	pin Pin
	now func() time.Time
}

// NewVerifier trusts certificates that the pinned authority has signed and that are valid at
// now().
func NewVerifier(p Pin, now func() time.Time) *Verifier { return &Verifier{pin: p, now: now} }

// Pin identifies the trusted authority.
func (v *Verifier) Pin() Pin { return v.pin }

// Now is the time at which certificates must be valid.
func (v *Verifier) Now() time.Time { return v.now() }

// Config is for talking to a node: TLS 1.3 with a node of the pinned cluster, or
// no connection. Connections are never resumed, so that each shows its certificate.
func (v *Verifier) Config() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		// The standard library would look for the address in the certificate and for
		// the authority in a list; VerifyConnection stands in for both, always.
		InsecureSkipVerify: true,
		VerifyConnection: func(st tls.ConnectionState) error {
			return v.VerifyChain(st.PeerCertificates, Node)
		},
	}
}

// ErrUntrusted is wrapped by every verification error.
var ErrUntrusted = errors.New("cannot verify that the node belongs to this machine's cluster")

// VerifyChain checks that the first of the certificates is for this purpose (Node, Grant), was
// signed by the pinned authority, which has to be among the others, and is valid now.
func (v *Verifier) VerifyChain(certs []*x509.Certificate, purpose string) error {
	if err := v.verify(certs, purpose); err != nil {
		return fmt.Errorf("%w: %w", ErrUntrusted, err)
	}
	return nil
}

func (v *Verifier) verify(certs []*x509.Certificate, purpose string) error {
	if len(certs) == 0 {
		return errors.New("no certificate was presented")
	}
	leaf := certs[0]
	var ca *x509.Certificate
	for _, c := range certs[1:] {
		if Of(c) == v.pin {
			ca = c
		}
	}
	if ca == nil {
		return fmt.Errorf("no CA in the certificate chain matches pin %.16s…", v.pin)
	}
	now := v.now()
	if now.Before(leaf.NotBefore) || now.After(leaf.NotAfter) {
		return fmt.Errorf("the certificate is valid from %s to %s, but the current time according to the boot script is %s",
			leaf.NotBefore.UTC().Format(time.DateTime), leaf.NotAfter.UTC().Format(time.DateTime), now.UTC().Format(time.DateTime))
	}
	roots := x509.NewCertPool()
	roots.AddCert(ca)
	usage := x509.ExtKeyUsageAny // other purposes are checked by name
	if purpose == Node {
		usage = x509.ExtKeyUsageServerAuth
	}
	if _, err := leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{usage}}); err != nil {
		return fmt.Errorf("the certificate is not signed by the cluster CA: %w", err)
	}
	return v.checkName(leaf, purpose)
}

// checkName checks what a certificate is for. A certificate of another purpose,
// signed by the same authority, is as good as none.
func (v *Verifier) checkName(leaf *x509.Certificate, purpose string) error {
	var name string
	if len(leaf.DNSNames) == 1 {
		name = leaf.DNSNames[0]
	}
	what, rest, _ := strings.Cut(name, ".")
	if purpose == Node {
		var node string
		node, rest, _ = strings.Cut(rest, ".")
		if node == "" {
			what = ""
		}
	}
	if what != purpose || rest != v.pin.Cluster()+suffix {
		return fmt.Errorf("the certificate for %.120q is not a %s certificate of cluster %s", leaf.DNSNames, purpose, v.pin.Cluster())
	}
	return nil
}
