package trust

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net/netip"
	"time"
)

// firmwarePurpose binds the encrypted key of a FirmwareCA to its use.
const firmwarePurpose = "lpmos firmware authority 1 "

// Firmware certificates have a fixed validity, independent of the node's clock: the CA is enrolled in
// each machine's setup and is never replaced.
var (
	firmwareFrom  = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	firmwareUntil = time.Date(2049, 12, 31, 23, 59, 59, 0, time.UTC) // the last that fits a UTCTime (RFC 5280 section 4.1.2.5)
)

// FirmwareCA is the certificate authority that firmware trusts for HTTPS boot. It is separate from the
// cluster's and uses RSA, because EDK2, the basis of most firmware, lacked elliptic curves for years.
type FirmwareCA struct {
	cluster string
	cert    *x509.Certificate
	key     *rsa.PrivateKey
}

// NewFirmwareCA creates a cluster's firmware CA.
func NewFirmwareCA(cluster string) (*FirmwareCA, error) {
	key, err := rsa.GenerateKey(rand.Reader, 3072)
	if err != nil {
		return nil, fmt.Errorf("cannot create the firmware CA key: %w", err)
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "LPMOS boot " + cluster},
		NotBefore: firmwareFrom, NotAfter: firmwareUntil,
		KeyUsage: x509.KeyUsageCertSign, BasicConstraintsValid: true, IsCA: true, MaxPathLenZero: true}
	cert, err := issue(template, template, &key.PublicKey, key)
	if err != nil {
		return nil, err
	}
	return &FirmwareCA{cluster: cluster, cert: cert, key: key}, nil
}

// OpenFirmwareCA decrypts the firmware CA stored in the log.
func OpenFirmwareCA(cluster string, certDER, sealed []byte, s Secret) (*FirmwareCA, error) {
	cert, err := x509.ParseCertificate(certDER)
	if err != nil {
		return nil, fmt.Errorf("cannot read the firmware CA certificate: %w", err)
	}
	der, err := s.Open(firmwarePurpose+cluster, sealed)
	if err != nil {
		return nil, fmt.Errorf("cannot decrypt the firmware CA key: %w", err)
	}
	key, err := x509.ParsePKCS1PrivateKey(der)
	if err != nil {
		return nil, fmt.Errorf("cannot decrypt the firmware CA key: %w", err)
	}
	if !key.PublicKey.Equal(cert.PublicKey) {
		return nil, errors.New("the firmware CA key does not match its certificate")
	}
	return &FirmwareCA{cluster: cluster, cert: cert, key: key}, nil
}

// Certificate returns the CA certificate as DER.
func (c *FirmwareCA) Certificate() []byte { return c.cert.Raw }

// Seal encrypts the key for the log and for backups.
func (c *FirmwareCA) Seal(s Secret) []byte {
	return s.Seal(firmwarePurpose+c.cluster, x509.MarshalPKCS1PrivateKey(c.key))
}

// ForFirmware issues a certificate for a node's boot addresses, which firmware compares with the URL.
// Its key is not stored, so each start creates a new one. It lasts as long as the CA, because a
// running node does not renew it.
func (c *FirmwareCA) ForFirmware(addrs []netip.Addr) (*tls.Certificate, error) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return nil, fmt.Errorf("cannot create the HTTPS boot key: %w", err)
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "LPMOS boot server"},
		NotBefore: c.cert.NotBefore, NotAfter: c.cert.NotAfter,
		// TLS 1.2 firmware without elliptic curves uses RSA key exchange.
		KeyUsage:    x509.KeyUsageDigitalSignature | x509.KeyUsageKeyEncipherment,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, BasicConstraintsValid: true}
	for _, a := range addrs {
		template.IPAddresses = append(template.IPAddresses, a.AsSlice())
	}
	leaf, err := issue(template, c.cert, &key.PublicKey, c.key)
	if err != nil {
		return nil, err
	}
	return &tls.Certificate{Certificate: [][]byte{leaf.Raw, c.cert.Raw}, PrivateKey: key, Leaf: leaf}, nil
}
