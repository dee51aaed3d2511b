package catalog_test

import (
	"bytes"
	"crypto"
	"testing"

	"github.com/ProtonMail/go-crypto/openpgp"

	"github.com/lpmos/lpmos/images/catalog"
	"github.com/lpmos/lpmos/images/catalog/catalogtest"
)

// Whatever the files of keys and signatures hold, a text that was never signed does not pass.
func FuzzSignature(f *testing.F) {
	key, text := catalogtest.NewKey(0), []byte("a list\n")
	f.Add(key.Public(), key.Sign(text))
	f.Add(catalogtest.Armour(openpgp.PublicKeyType, key.Public()), catalogtest.Armour(openpgp.SignatureType, key.Sign(text)))
	f.Add(key.Public(), key.SignInline(text))
	old := catalogtest.NewRSAKey(0)
	f.Add(old.Public(), old.SignV3(text, crypto.SHA512))
	f.Fuzz(func(t *testing.T, keyFile, signature []byte) {
		// Each process of a run has its own key, so pin those of the file as well.
		pins := []string{key.Fingerprint()}
		ring, _ := openpgp.ReadKeyRing(bytes.NewReader(keyFile))
		for _, entity := range ring {
			pins = append(pins, (&catalogtest.Key{Entity: entity}).Fingerprint())
		}
		if _, inner, ok := catalog.SplitInline(signature); ok {
			signature = inner
		}
		if signer, err := catalog.Verify("it", bytes.NewReader([]byte("another list\n")), signature, catalog.PinnedKeys(keyFile, pins)); err == nil {
			t.Errorf("%s is said to have signed another text", signer)
		}
	})
}
