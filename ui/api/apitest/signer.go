package apitest

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"

	"github.com/lpmos/lpmos/ui/certificate"
)

// signer signs certificates with a key that acts as its own CA, so nothing that it signs passes verification.
type signer struct {
	key  ed25519.PrivateKey
	cert []byte
}

func newSigner() (certificate.Signer, error) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "LPMOS cluster in memory"}}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	return signer{key, cert}, err
}

func (s signer) Certificate() []byte                   { return s.cert }
func (s signer) Authority() []byte                     { return s.cert }
func (s signer) SignCertificate(content []byte) []byte { return ed25519.Sign(s.key, content) }
