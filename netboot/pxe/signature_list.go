package pxe

import "encoding/binary"

// certX509 is EFI_CERT_X509_GUID in its binary form.
var certX509 = [16]byte{0xa1, 0x59, 0xc0, 0xa5, 0xe4, 0x94, 0xa7, 0x4a, 0x87, 0xb5, 0xab, 0x15, 0x5c, 0x2b, 0xf0, 0x72}

// SignatureList encodes a certificate for EDK2's TlsCaCertificate variable (UEFI, section 32.4.1).
func SignatureList(der []byte) []byte {
	const header, owner = 28, 16 // nobody owns it: zeros
	b := append([]byte(nil), certX509[:]...)
	for _, n := range []int{header + owner + len(der), 0, owner + len(der)} { // sizes of the list, its extra header and each entry
		b = binary.LittleEndian.AppendUint32(b, uint32(n))
	}
	return append(append(b, make([]byte, owner)...), der...)
}
