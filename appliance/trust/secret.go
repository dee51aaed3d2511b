package trust

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Secret is known only to the nodes of a cluster. It encrypts the keys in the log and in backups.
type Secret [32]byte

// NewSecret creates a random secret.
func NewSecret() (s Secret) {
	rand.Read(s[:])
	return s
}

// ParseSecret reads a secret as Text writes it.
func ParseSecret(text string) (s Secret, err error) {
	if !unhex(s[:], text) {
		return s, fmt.Errorf("expected a hex-encoded secret of %d bytes", len(s))
	}
	return s, nil
}

// Text is the secret itself, for the file and for a node that joins.
func (s Secret) Text() string { return hex.EncodeToString(s[:]) }

// String keeps the secret out of logs and messages.
func (Secret) String() string { return "[redacted]" }

// GoString is what %#v prints.
func (Secret) GoString() string { return "[redacted]" }

// MarshalText is what JSON gets, in logs as in answers.
func (Secret) MarshalText() ([]byte, error) { return []byte("[redacted]"), nil }

// sealFormat is the first byte of a ciphertext.
const sealFormat = 1

// Seal encrypts b. Open needs the same secret and purpose to decrypt it.
func (s Secret) Seal(purpose string, b []byte) []byte {
	out := []byte{sealFormat}
	return s.gcm().Seal(out, nil, b, []byte(purpose))
}

// Open decrypts what Seal encrypted for this purpose.
func (s Secret) Open(purpose string, sealed []byte) ([]byte, error) {
	if len(sealed) == 0 || sealed[0] != sealFormat {
		return nil, errors.New("the encryption format is not supported by this version of lpmos")
	}
	b, err := s.gcm().Open(nil, nil, sealed[1:], []byte(purpose))
	if err != nil {
		return nil, errors.New("decryption failed: this node's secret or the encrypted data was modified or belongs to another cluster")
	}
	return b, nil
}

// gcm prepends a random nonce, which is safe for the handful of keys that a cluster encrypts.
func (s Secret) gcm() cipher.AEAD {
	block, err := aes.NewCipher(s[:])
	if err != nil {
		panic(err) // 32 bytes are a key
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic(err) // AES has the block GCM wants
	}
	return aead
}

// LoadSecret reads only the secret in a data directory, so it works even if the node's other keys are damaged.
func LoadSecret(dataDir string) (Secret, error) {
	file := filepath.Join(dataDir, dirName, secretFile)
	text, err := os.ReadFile(file)
	if err != nil {
		return Secret{}, err
	}
	secret, err := ParseSecret(strings.TrimSpace(string(text)))
	if err != nil {
		return Secret{}, fmt.Errorf("%s: %w", file, err)
	}
	return secret, nil
}
