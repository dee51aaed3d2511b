package tpm

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"io"

	"github.com/lpmos/lpmos/agent/luks"
)

type object = map[string]any

// NewSlot returns a keyslot with a random passphrase that this TPM unlocks.
//
// As with "clevis encrypt tpm2", the TPM seals a key, and that key encrypts the passphrase in a JWE (RFC 7516).
func NewSlot(tpm io.ReadWriter) (luks.Slot, error) {
	err := checkUsable(tpm)
	if err != nil {
		return luks.Slot{}, err
	}
	err = resetCounter(tpm)
	if err != nil {
		return luks.Slot{}, err
	}
	key := random(32)
	// A TPM seals at most 128 bytes.
	jwk, err := json.Marshal(object{"alg": "A256GCM", "k": encode(key), "key_ops": []string{"encrypt", "decrypt"}, "kty": "oct"})
	if err != nil {
		return luks.Slot{}, err
	}
	sealed, err := seal(tpm, jwk)
	if err != nil {
		return luks.Slot{}, err
	}
	passphrase := encode(random(32))
	jwe, err := encrypt(key, passphrase, sealed)
	return luks.Slot{Passphrase: passphrase, Clevis: jwe}, err
}

func encrypt(key []byte, passphrase string, sealed sealedObject) (json.RawMessage, error) {
	pin := object{"hash": "sha256", "key": "ecc", "jwk_pub": encode(sealed.public), "jwk_priv": encode(sealed.private)}
	header, err := json.Marshal(object{"alg": "dir", "enc": "A256GCM", "clevis": object{"pin": "tpm2", "tpm2": pin}})
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		return nil, err
	}
	protected, iv := encode(header), random(gcm.NonceSize())
	out := gcm.Seal(nil, iv, []byte(passphrase), []byte(protected))
	ciphertext, tag := out[:len(passphrase)], out[len(passphrase):]
	return json.Marshal(object{
		"protected": protected, "encrypted_key": "", "iv": encode(iv), "ciphertext": encode(ciphertext), "tag": encode(tag),
	})
}

func encode(b []byte) string { return base64.RawURLEncoding.EncodeToString(b) }

func random(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	return b
}
