// Package luks writes LUKS2 volumes that cryptsetup opens (LUKS2 On-Disk Format Specification 1.1). It has only what an
// install needs: one cipher, and keyslots for random passphrases. It cannot open a volume.
package luks

import (
	"crypto/rand"
	"encoding/json"
)

// Volume is a new volume. Its key is random, and is kept only in the keyslots of its Header.
type Volume struct {
	key    []byte
	cipher xts
}

// NewVolume makes a volume with sectors of 512 or 4096 bytes.
func NewVolume(sector int) *Volume {
	key := random(keyBytes)
	return &Volume{key: key, cipher: newXTS(key, sector)}
}

// Encrypt works in place on whole sectors, which begin at byte off after the header. It is safe for concurrent use.
func (v *Volume) Encrypt(p []byte, off int64) { v.cipher.encrypt(p, off) }

// Decrypt reverses Encrypt.
func (v *Volume) Decrypt(p []byte, off int64) { v.cipher.decrypt(p, off) }

// Slot is a way to open a volume.
type Slot struct {
	// Passphrase must have at least 128 random bits, because nothing slows down guessing.
	Passphrase string
	// Clevis is the JWE from which clevis gets the passphrase. It is nil if people type it.
	Clevis json.RawMessage
}

// String leaves out the passphrase.
func (Slot) String() string { return "LUKS2 keyslot" }

// GoString is what %#v prints.
func (s Slot) GoString() string { return s.String() }

func random(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	return b
}
