package catalog

import (
	"bytes"
	"cmp"
	"crypto"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/armor"
	"github.com/ProtonMail/go-crypto/openpgp/clearsign"
	pgperrors "github.com/ProtonMail/go-crypto/openpgp/errors"
	"github.com/ProtonMail/go-crypto/openpgp/packet"
)

// brokenHashes let somebody make two files with one signature.
var brokenHashes = []crypto.Hash{crypto.MD5, crypto.SHA1, crypto.RIPEMD160}

// pinnedKeys returns the keys in a file that match one of the fingerprints. Keys are downloaded every time, because
// distributions renew and revoke their subkeys.
func pinnedKeys(file []byte, fingerprints []string) (pinned openpgp.EntityList) {
	for _, block := range packetsOf(file) {
		keys, _ := openpgp.ReadKeyRing(bytes.NewReader(block)) // a damaged block has no keys
		for _, key := range keys {
			if slices.Contains(fingerprints, fingerprintOf(key)) {
				pinned = append(pinned, key)
			}
		}
	}
	return pinned
}

func fingerprintOf(key *openpgp.Entity) string { return fmt.Sprintf("%X", key.PrimaryKey.Fingerprint) }

// packetsOf returns the content of each armoured block of a file, or the file itself if it is binary.
func packetsOf(file []byte) (blocks [][]byte) {
	const begin = "-----BEGIN PGP "
	isBinary := len(file) > 0 && file[0]&0x80 != 0 // RFC 9580 §4.2
	if isBinary {
		return [][]byte{file}
	}
	for _, part := range strings.Split(string(file), begin)[1:] {
		block, err := armor.Decode(strings.NewReader(begin + part))
		if err != nil {
			continue
		}
		content, err := io.ReadAll(block.Body)
		if err == nil {
			blocks = append(blocks, content)
		}
	}
	return blocks
}

// splitInline separates a text from the signature around it. What stands outside of them is dropped.
func splitInline(file []byte) (text, signature []byte, ok bool) {
	block, _ := clearsign.Decode(file)
	if block == nil {
		return nil, nil, false
	}
	signature, err := io.ReadAll(block.ArmoredSignature.Body)
	return block.Bytes, signature, err == nil
}

// inOwnCatalog ends the advice shown when a distribution has changed something since LPMOS was built.
const inOwnCatalog = "in a custom catalog (docs/formats.md#catalog-recipes)"

const ifNewKey = "if the distribution announced a new key, add it to the recipe's keys and fingerprints " + inOwnCatalog

var errUnreadable = errors.New("no readable signature")

// signing says how a signature was made. signer is nil unless it fits the signed file.
type signing struct {
	issuer uint64
	hash   crypto.Hash
	signer *openpgp.Entity
}

// checkPackets checks a signature of any version.
func checkPackets(signed io.Reader, packets []byte, keys openpgp.EntityList) (signing, error) {
	old := readV3(packets)
	if old != nil {
		signer, err := old.check(signed, keys, time.Now())
		return signing{old.issuer, old.hash, signer}, err
	}
	first, err := packet.Read(bytes.NewReader(packets))
	claimed, ok := first.(*packet.Signature)
	if err != nil || !ok || claimed.IssuerKeyId == nil {
		return signing{}, errUnreadable
	}
	verified, signer, err := openpgp.VerifyDetachedSignature(keys, signed, bytes.NewReader(packets), nil)
	return signing{*claimed.IssuerKeyId, cmp.Or(verified, claimed).Hash, signer}, err
}

// verify checks a detached signature, and returns the fingerprint of the key that made it. what names
// the signed file in errors.
func verify(what string, signed io.Reader, signature []byte, keys openpgp.EntityList) (fingerprint string, err error) {
	made, err := checkPackets(signed, bytes.Join(packetsOf(signature), nil), keys)
	switch {
	case errors.Is(err, errUnreadable):
		return "", fmt.Errorf("the signature of %s is not a readable OpenPGP signature", what)
	case errors.Is(err, pgperrors.ErrUnknownIssuer):
		return "", fmt.Errorf("%s is signed by key %016X, which this catalog entry does not trust; %s", what, made.issuer, ifNewKey)
	case errors.Is(err, pgperrors.ErrKeyRevoked):
		return "", fmt.Errorf("%s is signed by revoked key %s", what, fingerprintOf(made.signer))
	case errors.Is(err, pgperrors.ErrKeyExpired):
		return "", fmt.Errorf("%s is signed by expired key %s (or this node's clock is wrong); "+
			"if a renewed key is available at another URL, set the recipe's keys field to that URL %s", what, fingerprintOf(made.signer), inOwnCatalog)
	case errors.Is(err, pgperrors.ErrSignatureExpired):
		return "", fmt.Errorf("the signature of %s has expired or is not valid yet; check this node's clock", what)
	case err != nil:
		return "", fmt.Errorf("the signature of %s is invalid: the file differs from the signed original", what)
	case slices.Contains(brokenHashes, made.hash):
		return "", fmt.Errorf("the signature of %s uses the insecure hash algorithm %s", what, made.hash)
	}
	return fingerprintOf(made.signer), nil
}
