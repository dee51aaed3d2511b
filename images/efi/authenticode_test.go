package efi

import (
	"bytes"
	"debug/pe"
	"os"
	"slices"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

const signedByDebian = "/usr/lib/shim/fbx64.efi.signed"

func TestOnlyAnIntactSignatureCounts(t *testing.T) {
	t.Parallel()
	testkit.Need(t, signedByDebian)
	file, err := os.ReadFile(signedByDebian)
	if err != nil {
		t.Fatal(err)
	}
	intact := Verify(file, "amd64")
	if len(intact.Signatures) != 1 || intact.Signatures[0].Issuer != "Debian Secure Boot CA" {
		t.Fatalf("got %+v, want Debian's signature", intact)
	}
	flipped := func(at int) []byte {
		changed := slices.Clone(file)
		changed[at] ^= 1
		return changed
	}
	patched := flipped(len(file) / 2)
	for name, changed := range map[string][]byte{
		"header":                  flipped(70),
		"section":                 patched,
		"RSA signature":           flipped(len(file) - 20),
		"section and signed hash": bytes.Replace(patched, intact.Hash, Verify(patched, "amd64").Hash, 1),
	} {
		if got := Verify(changed, "amd64"); !got.Modified || got.Signatures != nil {
			t.Errorf("changed %s: got %+v, want it reported as modified", name, got)
		}
	}
	if got := Verify(file, "arm64"); got.Unchecked == "" || got.Signatures != nil {
		t.Errorf("on arm64: got %+v, want it unchecked", got)
	}
}

func FuzzVerify(f *testing.F) {
	small := program(pe.IMAGE_FILE_MACHINE_AMD64, signature(f, "Signer", "CA", true))
	small[0x58+61] = 2 // SizeOfHeaders is 512
	f.Add(small)
	f.Add([]byte("\x02\x00\x00\x00\x00\x00\x00\x00\x10\x00\x00\x00\x12\x00\x00\x00\x30\x82"))
	if file, err := os.ReadFile(signedByDebian); err == nil {
		f.Add(file)
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		vendorList(file, 0)
		ShimPolicy(file)
		if p := Verify(file, "amd64"); p.Hash == nil && p.Unchecked == "" {
			t.Errorf("got %+v, want a hash or a reason", p)
		}
	})
}
