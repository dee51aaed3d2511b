package efi

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"math/big"
	"slices"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/efikeys"
	"github.com/lpmos/lpmos/agent/wire"
)

var (
	oidSHA256        = asn1.ObjectIdentifier{2, 16, 840, 1, 101, 3, 4, 2, 1}
	oidMessageDigest = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 4}
	// oidModuleSigning marks a key, such as Ubuntu's for DKMS, that shim ignores although it is enrolled.
	oidModuleSigning = asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 2312, 16, 1, 2}

	errMismatch   = errors.New("the signature does not match the file contents")
	errUnreadable = errors.New("the signature has an unsupported format")
)

// maxCertificateBytes limits the certificates of one signature, since parts of them are stored with the image.
const maxCertificateBytes = 8 << 10

// authenticode is a PKCS #7 ContentInfo with SignedData (RFC 2315, sections 7 and 9).
type authenticode struct {
	Type   asn1.ObjectIdentifier
	Signed struct {
		Version int
		Digests asn1.RawValue
		Content struct {
			Type asn1.ObjectIdentifier
			Data indirectData `asn1:"explicit,tag:0"`
		}
		Certificates asn1.RawValue `asn1:"optional,tag:0"`
		Revoked      asn1.RawValue `asn1:"optional,tag:1"`
		Signers      []signerInfo  `asn1:"set"`
	} `asn1:"explicit,tag:0"`
}

// indirectData is SpcIndirectDataContent, which has the hash of the program.
type indirectData struct {
	Description asn1.RawValue
	Digest      struct {
		Raw       asn1.RawContent
		Algorithm pkix.AlgorithmIdentifier
		Value     []byte
	}
}

type signerInfo struct {
	Version     int
	Certificate struct {
		Issuer asn1.RawValue
		Serial *big.Int
	}
	Digest     pkix.AlgorithmIdentifier
	Attributes asn1.RawValue `asn1:"tag:0"`
	Algorithm  pkix.AlgorithmIdentifier
	Signature  []byte
}

// verifySignature returns errMismatch if the signature is not valid for a program with this hash. Any other error
// means that it could not be verified.
func verifySignature(der, hash []byte) (wire.BootSignature, error) {
	var none wire.BootSignature
	var parsed authenticode
	_, err := asn1.Unmarshal(der, &parsed)
	signed := parsed.Signed
	if err != nil || len(signed.Signers) != 1 || len(signed.Certificates.Bytes) > maxCertificateBytes {
		return none, errUnreadable
	}
	signer := signed.Signers[0]
	certificates, err := x509.ParseCertificates(signed.Certificates.Bytes)
	at := slices.IndexFunc(certificates, signer.owns)
	if err != nil || at < 0 {
		return none, errors.New("the signer's certificate is missing or malformed")
	}
	leaf := certificates[at]
	content := signed.Content.Data
	usesSHA256 := content.Digest.Algorithm.Algorithm.Equal(oidSHA256) && signer.Digest.Algorithm.Equal(oidSHA256)
	switch {
	case !usesSHA256 || leaf.PublicKeyAlgorithm != x509.RSA:
		return none, errors.New("the signature does not use RSA with SHA-256")
	case !bytes.Equal(content.Digest.Value, hash):
		return none, errMismatch
	case slices.ContainsFunc(leaf.UnknownExtKeyUsage, oidModuleSigning.Equal):
		return none, errors.New("the signing key is valid for kernel modules only")
	}
	if err := signer.verify(leaf, slices.Concat(content.Description.FullBytes, content.Digest.Raw)); err != nil {
		return none, err
	}
	return chainFrom(leaf, certificates), nil
}

func (s signerInfo) owns(c *x509.Certificate) bool {
	return bytes.Equal(c.RawIssuer, s.Certificate.Issuer.FullBytes) && c.SerialNumber.Cmp(s.Certificate.Serial) == 0
}

// verify checks that the signer has signed its attributes, and that they have the digest of the content.
func (s signerInfo) verify(leaf *x509.Certificate, content []byte) error {
	const setTag = 0x31 // they are signed as a SET, not with their implicit tag
	signed := append([]byte{setTag}, s.Attributes.FullBytes[1:]...)
	var attributes []struct {
		Type   asn1.ObjectIdentifier
		Values []asn1.RawValue `asn1:"set"`
	}
	if _, err := asn1.UnmarshalWithParams(signed, &attributes, "set"); err != nil {
		return errUnreadable
	}
	if leaf.CheckSignature(x509.SHA256WithRSA, signed, s.Signature) != nil {
		return errMismatch
	}
	digest := sha256.Sum256(content)
	for _, a := range attributes {
		if a.Type.Equal(oidMessageDigest) && len(a.Values) == 1 && bytes.Equal(a.Values[0].Bytes, digest[:]) {
			return nil
		}
	}
	return errMismatch
}

// chainFrom follows a certificate's issuers as far as the signature includes them. It modifies included.
func chainFrom(last *x509.Certificate, included []*x509.Certificate) wire.BootSignature {
	var chain []wire.BootKey
	for {
		chain = append(chain, efikeys.KeyOf(last))
		included = slices.DeleteFunc(included, last.Equal)
		at := slices.IndexFunc(included, func(c *x509.Certificate) bool {
			return bytes.Equal(c.RawSubject, last.RawIssuer) && last.CheckSignatureFrom(c) == nil
		})
		if at < 0 {
			return wire.BootSignature{Chain: chain, Certificate: last.Raw, Issuer: disk.Clean(last.Issuer.CommonName)}
		}
		last = included[at]
	}
}
