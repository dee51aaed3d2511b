package trust

import (
	"crypto/ed25519"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/lpmos/lpmos/agent/wire"
)

// Authority returns the certificate of the CA that has certified the key, as DER.
func (k *GrantKey) Authority() []byte { return k.ca.Raw }

// SignCertificate signs the certificate of an erase. The same content always gets the same signature.
func (k *GrantKey) SignCertificate(content []byte) []byte {
	return ed25519.Sign(k.key, wire.CertificateMessage(content))
}

// CheckCertificate checks the signature of the certificate of an erase, and returns the cluster that has
// made it. Anybody can found a cluster: the caller has to compare the fingerprint with one that it trusts.
//
// The current time is ignored, because the certificate must stay verifiable after the cluster and its CA are gone.
func CheckCertificate(content, signature, keyDER, caDER []byte) (cluster string, authority Fingerprint, err error) {
	cert, err := x509.ParseCertificate(keyDER)
	if err != nil {
		return "", Fingerprint{}, fmt.Errorf("cannot read the signing key: %w", err)
	}
	key, ok := cert.PublicKey.(ed25519.PublicKey)
	if !ok || !ed25519.Verify(key, wire.CertificateMessage(content), signature) {
		return "", Fingerprint{}, errors.New("the certificate was modified after it was signed")
	}
	ca, err := parseCA(caDER)
	if err != nil {
		return "", Fingerprint{}, err
	}
	cluster = idOf(ca.RawSubjectPublicKeyInfo)
	isGrantKey := len(cert.DNSNames) == 1 && cert.DNSNames[0] == grantName(cluster)
	if cert.CheckSignatureFrom(ca) != nil || !isGrantKey {
		return "", Fingerprint{}, fmt.Errorf("the certificate claims to be from cluster %s but was signed with a different key", cluster)
	}
	return cluster, FingerprintOf(ca), nil
}
