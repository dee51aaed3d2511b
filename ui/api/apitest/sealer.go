package apitest

import (
	"crypto/aes"
	"crypto/cipher"
)

// Sealer encrypts as a node does, with a key of zeros.
type Sealer struct{}

func (Sealer) gcm() cipher.AEAD {
	block, _ := aes.NewCipher(make([]byte, 32)) // fails only for a wrong length
	gcm, _ := cipher.NewGCMWithRandomNonce(block)
	return gcm
}

func (s Sealer) Seal(purpose string, plain []byte) []byte {
	return s.gcm().Seal(nil, nil, plain, []byte(purpose))
}

func (s Sealer) Open(purpose string, sealed []byte) ([]byte, error) {
	return s.gcm().Open(nil, nil, sealed, []byte(purpose))
}
