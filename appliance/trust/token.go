package trust

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"
)

// tokenFormat begins every token.
const tokenFormat = "LP1"

// printAnother is the advice for every unusable token.
const printAnother = "create a new token by running lpmos node token on a cluster node"

// Token lets one node join a cluster. It identifies the CA, so that the new node sends its secret to
// no other cluster.
type Token struct {
	CA     Fingerprint
	ID     string // names the token in the cluster's state
	secret [16]byte
}

// NewToken creates a token for the cluster with this CA certificate, given as DER.
func NewToken(caDER []byte) (Token, error) {
	ca, err := parseCA(caDER)
	if err != nil {
		return Token{}, err
	}
	var id [8]byte
	rand.Read(id[:])
	t := Token{CA: FingerprintOf(ca), ID: hex.EncodeToString(id[:])}
	rand.Read(t.secret[:])
	return t, nil
}

// Text is the token as users copy it, including its secret.
func (t Token) Text() string {
	return strings.Join([]string{tokenFormat, hex.EncodeToString(t.CA[:]), t.ID, t.Secret()}, ".")
}

// String keeps the secret out of logs and messages.
func (t Token) String() string { return "join token " + t.ID }

// GoString is what %#v prints.
func (t Token) GoString() string { return t.String() }

// Secret proves that its bearer was given the token.
func (t Token) Secret() string { return hex.EncodeToString(t.secret[:]) }

// SecretHash is what the cluster keeps of the secret.
func (t Token) SecretHash() string { return HashSecret(t.Secret()) }

// HashSecret is what the cluster keeps of a token's secret.
func HashSecret(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:])
}

// ParseToken reads a token as Text writes it, and in no other form. Errors do
// not repeat it.
func ParseToken(text string) (Token, error) {
	parts := strings.Split(text, ".")
	if parts[0] != tokenFormat {
		return Token{}, errors.New("invalid join token: expected the prefix " + tokenFormat + ".; " + printAnother)
	}
	if len(parts) != 4 {
		return Token{}, fmt.Errorf("the join token has %d dot-separated parts instead of 4; copy the entire token, or %s", len(parts), printAnother)
	}
	t := Token{ID: parts[2]}
	if !unhex(t.CA[:], parts[1]) || len(t.ID) != 16 || !unhex(make([]byte, 8), t.ID) || !unhex(t.secret[:], parts[3]) {
		return Token{}, errors.New("the join token is corrupt or truncated; copy the entire token, or " + printAnother)
	}
	return t, nil
}

// unhex decodes lower-case hex that fills to exactly.
func unhex(to []byte, digits string) bool {
	if len(digits) != 2*len(to) || strings.ToLower(digits) != digits {
		return false
	}
	_, err := hex.Decode(to, []byte(digits))
	return err == nil
}

// Prove checks that these certificates belong to a node of the token's cluster, and returns the
// cluster's id. No part of the token may be sent before that.
func (t Token) Prove(shown []*x509.Certificate, now time.Time) (cluster string, err error) {
	if len(shown) < 2 {
		return "", errors.New("the server is not a cluster node: it did not present a CA certificate")
	}
	var ca *x509.Certificate
	for _, cert := range shown[1:] {
		if FingerprintOf(cert) == t.CA {
			ca = cert
		}
	}
	if ca == nil {
		return "", fmt.Errorf("the node belongs to another cluster: the join token is for CA fingerprint\n  %s\nbut the node presented\n  %s\nuse the address of a node in the correct cluster, or %s",
			t.CA, FingerprintOf(shown[len(shown)-1]), printAnother)
	}
	leaf := shown[0]
	if now.Before(leaf.NotBefore) || now.After(leaf.NotAfter) {
		return "", fmt.Errorf("the node's certificate is valid from %s to %s, but the time on this host is %s; check the clocks on both hosts",
			leaf.NotBefore.UTC().Format(time.DateTime), leaf.NotAfter.UTC().Format(time.DateTime), now.UTC().Format(time.DateTime))
	}
	roots := x509.NewCertPool()
	roots.AddCert(ca)
	if _, err := leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}); err != nil {
		return "", fmt.Errorf("the node's certificate was not signed by the cluster that issued the join token: %w", err)
	}
	_, cluster, err = NodeOf(leaf)
	return cluster, err
}
