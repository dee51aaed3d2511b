package catalog_test

import (
	"bytes"
	"crypto"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp/packet"

	"github.com/lpmos/lpmos/images/catalog"
	"github.com/lpmos/lpmos/images/catalog/catalogtest"
)

func verifyWith(key *catalogtest.Key, text, signature []byte) error {
	_, err := catalog.Verify("it", bytes.NewReader(text), signature, catalog.PinnedKeys(key.Public(), []string{key.Fingerprint()}))
	return err
}

func TestVersion3IsJudgedAsVersion4Is(t *testing.T) {
	t.Parallel()
	type change func(*catalogtest.Key) error
	subkey := func(seconds uint32) change {
		return func(k *catalogtest.Key) error {
			k.Config.KeyLifetimeSecs = seconds
			return k.AddSigningSubkey(k.Config)
		}
	}
	revoke := func(k *catalogtest.Key) error { return k.RevokeKey(packet.KeyCompromised, "", k.Config) }
	revokeSubkey := func(k *catalogtest.Key) error {
		return k.RevokeSubkey(&k.Subkeys[len(k.Subkeys)-1], packet.KeyCompromised, "", k.Config)
	}
	tomorrow := func(k *catalogtest.Key) error {
		k.Config.Time = func() time.Time { return time.Now().Add(24 * time.Hour) }
		return nil
	}
	stranger := func(k *catalogtest.Key) error {
		*k = *catalogtest.NewKey(0)
		return nil
	}
	for name, c := range map[string]struct {
		life          time.Duration
		before, after change // the signing
		want          string
	}{
		"good":                       {want: "<nil>"},
		"by a subkey":                {before: subkey(0), want: "<nil>"},
		"expired":                    {life: time.Hour, want: "expired key"},
		"an expired subkey":          {before: subkey(3600), want: "expired key"},
		"a subkey of an expired key": {life: time.Hour, before: subkey(0), want: "expired key"},
		"revoked":                    {after: revoke, want: "revoked key"},
		"a revoked subkey":           {before: subkey(0), after: revokeSubkey, want: "revoked key"},
		"a subkey of a revoked key":  {before: subkey(0), after: revoke, want: "revoked key"},
		"from the future":            {before: tomorrow, want: "not valid yet"},
		"by a stranger":              {after: stranger, want: "this catalog entry does not trust"},
	} {
		key, text := catalogtest.NewRSAKey(c.life), []byte("a list\n")
		apply := func(do change) {
			if do == nil {
				return
			}
			if err := do(key); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		apply(c.before)
		old, current := key.SignV3(text, crypto.SHA512), key.Sign(text)
		apply(c.after)
		ofOld, ofCurrent := fmt.Sprint(verifyWith(key, text, old)), fmt.Sprint(verifyWith(key, text, current))
		if ofOld != ofCurrent || !strings.Contains(ofOld, c.want) {
			t.Errorf("%s: version 3 gives %q and version 4 %q, want %q of both", name, ofOld, ofCurrent, c.want)
		}
	}
}

func TestAChangedSignatureOfVersion3IsRefused(t *testing.T) {
	t.Parallel()
	key, text := catalogtest.NewRSAKey(0), []byte("a list\n")
	good := key.SignV3(text, crypto.SHA256)
	const digestStart = 20 // these two bytes are only a hint
	for at := range good {
		changed := bytes.Clone(good)
		changed[at] ^= 0x10
		if verifyWith(key, text, changed) == nil && at != digestStart && at != digestStart+1 {
			t.Errorf("it is good although byte %d was changed", at)
		}
		if verifyWith(key, text, good[:at]) == nil {
			t.Errorf("its first %d bytes are good", at)
		}
	}
	if err := verifyWith(key, []byte("another list\n"), good); !strings.Contains(fmt.Sprint(err), "is invalid") {
		t.Errorf("for another text: %v", err)
	}
	if err := verifyWith(key, text, key.SignV3(text, crypto.SHA1)); !strings.Contains(fmt.Sprint(err), "insecure hash algorithm SHA-1") {
		t.Errorf("with SHA-1: %v", err)
	}
}

// One signature in 256 begins with a zero, which OpenPGP leaves out.
func TestAShortSignatureOfVersion3IsGood(t *testing.T) {
	t.Parallel()
	key := catalogtest.NewRSAKey(0)
	for n, lengths := 0, map[int]bool{}; len(lengths) < 2; n++ {
		text := fmt.Append(nil, n)
		signature := key.SignV3(text, crypto.SHA256)
		lengths[len(signature)] = true
		if err := verifyWith(key, text, signature); err != nil {
			t.Fatalf("a signature of %d bytes: %v", len(signature), err)
		}
	}
}
