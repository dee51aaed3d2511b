package inventory

import (
	"crypto/x509"
	"encoding/binary"
	"slices"
)

// The variables in which firmware and shim keep their trusted certificates.
const (
	firmwareKeys = "db-d719b2cb-3d3a-4596-a3bc-dad00e67656f"
	shimKeys     = "MokListRT-605dab50-e046-4300-abb6-3dd810dd8b23" // of the machine's owner, and shim's own
)

// x509Signature is EFI_CERT_X509_GUID.
const x509Signature = "\xa1\x59\xc0\xa5\xe4\x94\xa7\x4a\x87\xb5\xab\x15\x5c\x2b\xf0\x72"

const maxBootKeys = 32

// bootKeys returns the names of the signers that Secure Boot trusts on this machine.
func (m machine) bootKeys() (names []string) {
	for _, name := range []string{firmwareKeys, shimKeys} {
		if v := m.bytes("sys/firmware/efi/efivars/"+name, 128<<10); len(v) > 4 {
			names = append(names, signatureNames(v[4:])...) // four bytes of attributes
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	return names[:min(len(names), maxBootKeys)]
}

// signatureNames reads EFI_SIGNATURE_LIST structures (UEFI 2.10 section 32.4.1) and gives the
// subjects of the certificates in them.
func signatureNames(b []byte) (names []string) {
	for len(b) >= 28 {
		length, header, each := binary.LittleEndian.Uint32(b[16:]), binary.LittleEndian.Uint32(b[20:]), binary.LittleEndian.Uint32(b[24:])
		if uint64(length) > uint64(len(b)) || uint64(header)+28 > uint64(length) || each <= 16 {
			return names
		}
		kind, list := string(b[:16]), b[28+header:length]
		b = b[length:]
		for ; kind == x509Signature && len(list) >= int(each); list = list[each:] {
			if c, err := x509.ParseCertificate(list[16:each]); err == nil && clean(c.Subject.CommonName) != "" {
				names = append(names, clean(c.Subject.CommonName))
			}
		}
	}
	return names
}
