package trust

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"time"
)

const (
	caLife   = 10 * 365 * 24 * time.Hour
	nodeLife = 90 * 24 * time.Hour
	// renewAfter leaves a node that is off or cut off a month to come back.
	renewAfter = 60 * 24 * time.Hour
	// backdated is how far behind the clock of a client may be.
	backdated = 24 * time.Hour
)

// caPurpose binds the encrypted CA key to its use.
const caPurpose = "lpmos cluster authority 1 "

// CA is a cluster's certificate authority with its key. It is in memory only while signing; the log
// stores the key encrypted.
type CA struct {
	cluster string
	cert    *x509.Certificate
	key     *ecdsa.PrivateKey
}

// NewCA creates the certificate authority of a new cluster. The cluster's id derives from its key.
func NewCA(now time.Time) (*CA, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("cannot create the cluster CA key: %w", err)
	}
	cluster, err := keyID(key)
	if err != nil {
		return nil, err
	}
	notBefore, notAfter := lastingValidity(now)
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "LPMOS cluster " + cluster},
		NotBefore: notBefore, NotAfter: notAfter,
		KeyUsage: x509.KeyUsageCertSign, BasicConstraintsValid: true, IsCA: true, MaxPathLenZero: true}
	cert, err := issue(template, template, &key.PublicKey, key)
	if err != nil {
		return nil, err
	}
	return &CA{cluster: cluster, cert: cert, key: key}, nil
}

// OpenCA decrypts the CA stored in the log, given the cluster's id, the certificate as DER and the
// result of Seal.
func OpenCA(cluster string, certDER, sealed []byte, s Secret) (*CA, error) {
	cert, err := parseCA(certDER)
	if err != nil {
		return nil, err
	}
	der, err := s.Open(caPurpose+cluster, sealed)
	if err != nil {
		return nil, fmt.Errorf("cannot decrypt the cluster CA key: %w", err)
	}
	parsed, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		return nil, fmt.Errorf("cannot decrypt the cluster CA key: %w", err)
	}
	key, ok := parsed.(*ecdsa.PrivateKey)
	if !ok || !key.PublicKey.Equal(cert.PublicKey) {
		return nil, errors.New("the cluster CA key does not match the CA certificate")
	}
	return &CA{cluster: cluster, cert: cert, key: key}, nil
}

// Cluster is the id of the cluster.
func (c *CA) Cluster() string { return c.cluster }

// Certificate returns the CA certificate as DER.
func (c *CA) Certificate() []byte { return c.cert.Raw }

// Seal encrypts the key for the log and for backups.
func (c *CA) Seal(s Secret) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(c.key)
	if err != nil {
		return nil, fmt.Errorf("cannot encrypt the cluster CA key: %w", err)
	}
	return s.Seal(caPurpose+c.cluster, der), nil
}

// Request is a node's verified certificate request.
type Request struct {
	Node string // id
	key  *ecdsa.PublicKey
}

// ParseRequest parses and verifies a DER certificate request. Only its key is used, and the id derives
// from the key, so a node can request only its own certificate.
func ParseRequest(der []byte) (Request, error) {
	csr, err := x509.ParseCertificateRequest(der)
	if err != nil {
		return Request{}, fmt.Errorf("invalid certificate request: %w", err)
	}
	key, ok := csr.PublicKey.(*ecdsa.PublicKey)
	if !ok || key.Curve != elliptic.P256() {
		return Request{}, errors.New("the certificate request must use an ECDSA P-256 key")
	}
	if err := csr.CheckSignature(); err != nil {
		return Request{}, fmt.Errorf("the certificate request has an invalid signature: %w", err)
	}
	return Request{Node: idOf(csr.RawSubjectPublicKeyInfo), key: key}, nil
}

// Certify issues the requested certificate, as DER.
func (c *CA) Certify(r Request, now time.Time) ([]byte, error) { return c.sign(r.Node, r.key, now) }

func (c *CA) sign(node string, key *ecdsa.PublicKey, now time.Time) ([]byte, error) {
	if err := errors.Join(checkID("node", node), checkID("cluster", c.cluster)); err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: "LPMOS node " + node},
		DNSNames:    []string{nodeName(node, c.cluster)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
	return c.certify(template, key, now)
}

// issue signs a certificate, which gets a random serial number.
func issue(template, parent *x509.Certificate, pub crypto.PublicKey, signer crypto.Signer) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, parent, pub, signer)
	if err != nil {
		return nil, fmt.Errorf("cannot create certificate %q: %w", template.Subject.CommonName, err)
	}
	return x509.ParseCertificate(der)
}

// certify signs a node or dashboard certificate that is valid for nodeLife, or until the CA expires.
func (c *CA) certify(template *x509.Certificate, key *ecdsa.PublicKey, now time.Time) ([]byte, error) {
	template.NotBefore, template.NotAfter = now.Add(-backdated), now.Add(nodeLife)
	if template.NotAfter.After(c.cert.NotAfter) {
		template.NotAfter = c.cert.NotAfter
	}
	template.KeyUsage, template.BasicConstraintsValid = x509.KeyUsageDigitalSignature, true
	cert, err := issue(template, c.cert, key, c.key)
	if err != nil {
		return nil, err
	}
	return cert.Raw, nil
}

func parseCA(der []byte) (*x509.Certificate, error) {
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("cannot read the cluster CA certificate: %w", err)
	}
	if !cert.IsCA || !cert.MaxPathLenZero || !bytes.Equal(cert.RawIssuer, cert.RawSubject) {
		return nil, errors.New("the certificate is not a cluster CA certificate")
	}
	return cert, nil
}
