package catalog

import (
	"bytes"
	"crypto"
	"crypto/rsa"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp"
	pgperrors "github.com/ProtonMail/go-crypto/openpgp/errors"
	"github.com/ProtonMail/go-crypto/openpgp/packet"
)

// signatureV3 is a signature of version 3 (RFC 4880 §5.2.2), which openSUSE's signer writes and the OpenPGP
// library does not read. Only that signer's kind is known here: by RSA, of a binary document.
type signatureV3 struct {
	trailer []byte // the type and the time, which are hashed after the document
	issuer  uint64
	hash    crypto.Hash
	value   []byte
}

// hashesV3 are the hashes by their numbers in RFC 4880 §9.4. SHA-1 is here to be refused by its name.
var hashesV3 = map[byte]crypto.Hash{2: crypto.SHA1, 8: crypto.SHA256, 9: crypto.SHA384, 10: crypto.SHA512, 11: crypto.SHA224}

// readV3 returns the first packet, or nil if that is no such signature.
func readV3(packets []byte) *signatureV3 {
	const signatureTag = 2
	first, err := packet.NewOpaqueReader(bytes.NewReader(packets)).Next()
	if err != nil || first.Tag != signatureTag {
		return nil
	}
	var head struct {
		Version, TrailerBytes byte
		Trailer               [5]byte
		Issuer                uint64
		Algorithm             packet.PublicKeyAlgorithm
		Hash                  byte
		_                     [2]byte // the start of the digest, which is not signed
		Bits                  uint16
	}
	n, err := binary.Decode(first.Contents, binary.BigEndian, &head)
	if err != nil || head.Version != 3 || int(head.TrailerBytes) != len(head.Trailer) {
		return nil
	}
	s := &signatureV3{trailer: head.Trailer[:], issuer: head.Issuer, hash: hashesV3[head.Hash], value: first.Contents[n:]}
	isKnown := packet.SignatureType(s.trailer[0]) == packet.SigTypeBinary && head.Algorithm == packet.PubKeyAlgoRSA && s.hash.Available()
	if !isKnown || len(s.value) != (int(head.Bits)+7)/8 {
		return nil
	}
	return s
}

// check answers with the errors that the library has for later versions.
func (s *signatureV3) check(signed io.Reader, keys openpgp.EntityList, now time.Time) (*openpgp.Entity, error) {
	candidates := keys.KeysByIdUsage(s.issuer, packet.KeyFlagSign)
	if len(candidates) == 0 {
		return nil, pgperrors.ErrUnknownIssuer
	}
	h := s.hash.New()
	if _, err := io.Copy(h, io.MultiReader(signed, bytes.NewReader(s.trailer))); err != nil {
		return nil, err
	}
	for _, key := range candidates {
		public, isRSA := key.PublicKey.PublicKey.(*rsa.PublicKey)
		if !isRSA || len(s.value) > public.Size() {
			continue
		}
		padded := append(make([]byte, public.Size()-len(s.value)), s.value...) // OpenPGP drops leading zeros
		if rsa.VerifyPKCS1v15(public, s.hash, h.Sum(nil), padded) != nil {
			continue
		}
		if int64(binary.BigEndian.Uint32(s.trailer[1:])) > now.Unix() {
			return key.Entity, pgperrors.ErrSignatureExpired
		}
		return key.Entity, checkUsable(key, now)
	}
	return nil, rsa.ErrVerification
}

// checkUsable refuses a key if it, its primary key or a signature that binds them does not hold now.
func checkUsable(key openpgp.Key, now time.Time) error {
	owner := key.Entity
	ofOwner, identity := owner.PrimarySelfSignature()
	switch {
	case owner.Revoked(now), key.Revoked(now), identity != nil && identity.Revoked(now):
		return pgperrors.ErrKeyRevoked
	case ofOwner == nil:
		return errors.New("the key has no self-signature")
	case owner.PrimaryKey.KeyExpired(ofOwner, now), key.PublicKey.KeyExpired(key.SelfSignature, now):
		return pgperrors.ErrKeyExpired
	}
	for _, binding := range []*packet.Signature{ofOwner, key.SelfSignature, key.SelfSignature.EmbeddedSignature} {
		switch {
		case binding == nil: // only a subkey has the last one
		case binding.SigExpired(now):
			return pgperrors.ErrSignatureExpired
		case slices.ContainsFunc(binding.Notations, func(n *packet.Notation) bool { return n.IsCritical }):
			return errors.New("the key has an unsupported critical notation")
		}
	}
	return nil
}
