package trust

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/base32"
	"errors"
	"fmt"
	"strings"
)

// A node's certificate names it node.<node>.<cluster>.lpmos.internal.
const (
	namePrefix = "node."
	nameSuffix = ".lpmos.internal"
)

func nodeName(node, cluster string) string { return namePrefix + node + "." + cluster + nameSuffix }

// NodeOf returns the node and cluster that a certificate names. It checks neither signature nor
// validity.
func NodeOf(cert *x509.Certificate) (node, cluster string, err error) {
	if len(cert.DNSNames) != 1 {
		return "", "", fmt.Errorf("not a node certificate: expected one DNS name, found %d", len(cert.DNSNames))
	}
	node, cluster, ok := parseName(cert.DNSNames[0])
	if !ok {
		return "", "", fmt.Errorf("not a node certificate: issued for %.80q", cert.DNSNames[0])
	}
	return node, cluster, nil
}

func parseName(name string) (node, cluster string, ok bool) {
	rest, begins := strings.CutPrefix(name, namePrefix)
	rest, ends := strings.CutSuffix(rest, nameSuffix)
	node, cluster, two := strings.Cut(rest, ".")
	ok = begins && ends && two && ValidID(node) && ValidID(cluster)
	return node, cluster, ok
}

// ValidID reports whether id can name a node or a cluster. It must be a DNS label: at most 63
// lower-case letters, digits and inner dashes.
func ValidID(id string) bool {
	if id == "" || len(id) > 63 || id[0] == '-' || id[len(id)-1] == '-' {
		return false
	}
	return strings.Trim(id, "abcdefghijklmnopqrstuvwxyz0123456789-") == ""
}

// idOf derives an id from a public key.
func idOf(spki []byte) string {
	sum := sha256.Sum256(spki)
	return strings.ToLower(base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(sum[:16]))
}

// Fingerprint is what people compare and tokens carry: the hash of the public
// key of a certificate.
type Fingerprint [sha256.Size]byte

// FingerprintOf returns a certificate's fingerprint.
func FingerprintOf(cert *x509.Certificate) Fingerprint {
	return sha256.Sum256(cert.RawSubjectPublicKeyInfo)
}

// String formats it in groups that are easy to compare.
func (f Fingerprint) String() string {
	var groups []string
	for i := 0; i < len(f); i += 4 {
		groups = append(groups, fmt.Sprintf("%x", f[i:i+4]))
	}
	return strings.Join(groups, " ")
}

func checkID(what, id string) error {
	if !ValidID(id) {
		return errors.New(what + " ID " + fmt.Sprintf("%.80q", id) + " is not valid in a certificate; use at most 63 lowercase letters, digits and dashes")
	}
	return nil
}
