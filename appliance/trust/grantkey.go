package trust

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// grantPurpose binds the encrypted grant key to its use.
const grantPurpose = "lpmos grant key 1 "

// grantName is the only name in the grant certificate. It is not a node name, so neither kind of
// certificate can pass for the other.
func grantName(cluster string) string { return "grant." + cluster + nameSuffix }

// GrantKey signs permissions to erase, and the certificates of erases.
// A cluster has one, which every node can decrypt: a machine
// trusts the cluster, not a particular node.
type GrantKey struct {
	cluster  string
	ca, cert *x509.Certificate
	key      ed25519.PrivateKey
}

// NewGrantKey creates the cluster's grant key. Its certificate lasts as long as the CA's, because
// machines keep no revocation list.
func (c *CA) NewGrantKey(now time.Time) (*GrantKey, error) {
	pub, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("cannot create the grant signing key: %w", err)
	}
	notBefore, _ := lastingValidity(now)
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "LPMOS grants of cluster " + c.cluster},
		DNSNames:  []string{grantName(c.cluster)},
		NotBefore: notBefore, NotAfter: c.cert.NotAfter,
		KeyUsage: x509.KeyUsageDigitalSignature, BasicConstraintsValid: true}
	cert, err := issue(template, c.cert, pub, c.key)
	if err != nil {
		return nil, err
	}
	return &GrantKey{cluster: c.cluster, ca: c.cert, cert: cert, key: key}, nil
}

// OpenGrantKey decrypts the key stored in the log.
func OpenGrantKey(cluster string, caDER, certDER, sealed []byte, s Secret) (*GrantKey, error) {
	ca, err := parseCA(caDER)
	if err != nil {
		return nil, err
	}
	cert, err := x509.ParseCertificate(certDER)
	if err != nil {
		return nil, fmt.Errorf("cannot read the grant signing certificate: %w", err)
	}
	if err := cert.CheckSignatureFrom(ca); err != nil || len(cert.DNSNames) != 1 || cert.DNSNames[0] != grantName(cluster) {
		return nil, errors.Join(fmt.Errorf("the grant signing certificate does not belong to cluster %s", cluster), err)
	}
	seed, err := s.Open(grantPurpose+cluster, sealed)
	if err != nil {
		return nil, fmt.Errorf("cannot decrypt the grant signing key: %w", err)
	}
	if len(seed) != ed25519.SeedSize {
		return nil, errors.New("the grant signing key is not an Ed25519 key")
	}
	key := ed25519.NewKeyFromSeed(seed)
	if !key.Public().(ed25519.PublicKey).Equal(cert.PublicKey) {
		return nil, errors.New("the grant signing key does not match its certificate")
	}
	return &GrantKey{cluster: cluster, ca: ca, cert: cert, key: key}, nil
}

// Certificate returns the key's certificate as DER.
func (k *GrantKey) Certificate() []byte { return k.cert.Raw }

// Seal encrypts the key for the log and for backups.
func (k *GrantKey) Seal(s Secret) []byte { return s.Seal(grantPurpose+k.cluster, k.key.Seed()) }

// Sign signs a grant, given as the JSON that is sent.
func (k *GrantKey) Sign(payload []byte) wire.SignedGrant {
	return wire.SignedGrant{Payload: payload, Signature: ed25519.Sign(k.key, wire.GrantMessage(payload)), Certificate: k.cert.Raw, CA: k.ca.Raw}
}
