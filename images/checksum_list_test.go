package images

import (
	"strings"
	"testing"
)

// Digests that differ in the first digit.
func a256(first string) string { return first + strings.Repeat("a", 63) }
func a512(first string) string { return first + strings.Repeat("b", 127) }

func TestChecksumListsOfPublishers(t *testing.T) {
	t.Parallel()
	armoured := "-----BEGIN PGP SIGNED MESSAGE-----\nHash: SHA256\n\n# Fedora-Cloud-Base-Generic-44-1.7.x86_64.qcow2: 589299712 bytes\nSHA256 (Fedora-Cloud-Base-Generic-44-1.7.x86_64.qcow2) = " + a256("1") +
		"\n- # Fedora-Cloud-Base-UEFI-UKI-44-1.7.x86_64.qcow2: 5 bytes\nSHA256 (Fedora-Cloud-Base-UEFI-UKI-44-1.7.x86_64.qcow2) = " + a256("2") +
		"\n-----BEGIN PGP SIGNATURE-----\n\n" + a256("3") + "\n=abcd\n-----END PGP SIGNATURE-----\n"
	digests := "# MD5 HASH\n" + strings.Repeat("c", 32) + "  image.bin.bz2\n# SHA1 HASH\n" + strings.Repeat("d", 40) + "  image.bin.bz2\n# BLAKE2B HASH\n" + a512("9") + "  image.bin.bz2\n# SHA512 HASH\n" + a512("1") + "  image.bin.bz2\n"
	rocky := "SHA256 (Rocky-9-GenericCloud-Base-9.8-20260525.0.x86_64.qcow2) = " + a256("1") + "\nSHA256 (Rocky-9-GenericCloud-Base-9.10-20260301.0.x86_64.qcow2) = " + a256("2") +
		"\nSHA256 (Rocky-9-GenericCloud-LVM-9.10-20270101.0.x86_64.qcow2) = " + a256("3") + "\nSHA256 (Rocky-9-GenericCloud-Base-9.9-20260601.0.x86_64.qcow2) = " + a256("4") + "\n"
	for _, c := range []struct{ what, list, file, want, says string }{
		{"Debian", a512("1") + "  debian-12-generic-amd64.qcow2\n" + a512("2") + "  debian-12-generic-amd64.raw\n", "debian-12-generic-amd64.raw", a512("2"), ""},
		{"Ubuntu", a256("1") + " *jammy-server-cloudimg-amd64.img\n" + a256("2") + " *jammy-server-cloudimg-arm64.img\n", "jammy-server-cloudimg-amd64.img", a256("1"), ""},
		{"Fedora, signed within", armoured, "Fedora-Cloud-Base-UEFI-UKI-44-1.7.x86_64.qcow2", a256("2"), ""},
		{"Flatcar, several algorithms", digests, "image.bin.bz2", a512("1"), ""},
		{"Alpine, a digest alone", a512("1") + "\n", "nocloud_alpine.qcow2", a512("1"), ""},
		{"Rocky, latest of dated names", rocky, "Rocky-9-GenericCloud-Base.latest.x86_64.qcow2", a256("2"), ""},
		{"a list of one other name", "SHA256 (Rocky-9.8.qcow2) = " + a256("1"), "rocky.qcow2", a256("1"), ""},
		{"openssl", "SHA2-512(a.img)= " + a512("1"), "a.img", a512("1"), ""},
		{"Windows' line ends, upper case and mark", "\ufeff" + strings.ToUpper(a256("1")) + " *./a.img\r\n" + a256("2") + "  b.img\r\n", "a.img", a256("1"), ""},
		{"a path in the list", a256("1") + "  ./cloud/a.img\n" + a256("2") + "  ./cloud/b.img", "b.img", a256("2"), ""},
		{"both algorithms", "SHA256 (a) = " + a256("1") + "\nSHA512 (a) = " + a512("1") + "\nSHA256 (b) = " + a256("2"), "a", a512("1"), ""},
		{"another file's list", a256("1") + "  b.img\n" + a256("2") + "  c.img\n", "a.img", "", "no checksum found for a.img; the list contains b.img, c.img"},
		{"one name, two digests", a256("1") + "  x/a.img\n" + a256("2") + "  y/a.img\n", "a.img", "", "conflicting checksums"},
		{"a page", "<!DOCTYPE html><p>404</p>", "a.img", "", "no SHA-256"},
		{"an algorithm of the same length", "BLAKE2b (a.img) = " + a512("1"), "a.img", "", "no SHA-256"},
		{"a digest cut short", a256("1")[:63] + "  a.img", "a.img", "", "no SHA-256"},
	} {
		got, err := ParseSums([]byte(c.list)).Find(c.file)
		if got != c.want || (err != nil) != (c.says != "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %.20q, %v", c.what, got, err)
		}
	}
}

func FuzzParseSums(f *testing.F) {
	for _, seed := range []string{a256("1") + " *a-latest.img\r\n", "SHA256 (a-1.2.img) = " + a256("2"), "# BLAKE2B HASH\n" + a512("3"), "- x", "\ufeff"} {
		f.Add([]byte(seed), "a-latest.img")
	}
	f.Fuzz(func(t *testing.T, list []byte, file string) {
		digest, err := ParseSums(list).Find(file)
		if (err == nil) != (digest != "") {
			t.Fatalf("%q, %v", digest, err)
		}
		if err == nil && !strings.Contains(strings.ToLower(string(list)), digest) {
			t.Fatalf("%s is not in the list", digest)
		}
	})
}
