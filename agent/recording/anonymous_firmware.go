package recording

import (
	"bytes"
	"crypto/x509"
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strings"
)

// smbiosSerials says, for each type of structure that is kept, which of its bytes number a serial number or an
// asset tag (DSP0134, section 7). Other types are blanked: makers keep service tags and MACs in them, in any form.
func smbiosSerials(kind byte) (offsets []int, kept bool) {
	switch kind {
	case 1: // system
		return []int{0x07}, true
	case 2, 3: // board, chassis
		return []int{0x07, 0x08}, true
	case 4: // processor
		return []int{0x20, 0x21}, true
	case 17: // memory device
		return []int{0x18, 0x19}, true
	case 39: // power supply
		return []int{0x08, 0x09}, true
	case 0, 7, 8, 9, 16, 19, 20, 32, 38, 41, 43, 127: // firmware, caches, connectors, slots, memory, IPMI, devices, TPM
		return nil, true
	}
	return nil, false
}

// smbios takes the table.
func (s *standIns) smbios(table []byte) {
	for len(table) >= 4 && table[1] >= 4 && int(table[1]) <= len(table) {
		structure := table[:table[1]]
		set, rest, whole := bytes.Cut(table[len(structure):], []byte{0, 0})
		if !whole {
			break
		}
		s.smbiosStructure(structure, bytes.Split(set, []byte{0}))
		table = rest
	}
	clear(table) // what cannot be walked cannot be checked
}

func (s *standIns) smbiosStructure(structure []byte, texts [][]byte) {
	offsets, kept := smbiosSerials(structure[0])
	if !kept {
		clear(structure[4:])
		for _, text := range texts {
			copy(text, strings.Repeat("-", len(text)))
		}
		return
	}
	for i, text := range texts {
		isSerial := func(offset int) bool { return offset < len(structure) && int(structure[offset]) == i+1 }
		if slices.ContainsFunc(offsets, isSerial) {
			inPlace(text, s.serial)
		}
	}
	if structure[0] != 1 || len(structure) < 24 {
		return
	}
	uuid := structure[8:24]
	inOrder := asGUID(uuid)
	if hex.EncodeToString(inOrder) != essence(s.systemUUID) { // before SMBIOS 2.6
		s.binaryID(uuid)
		return
	}
	s.binaryID(inOrder)
	copy(uuid, asGUID(inOrder))
}

// signer takes the name of a certificate that Secure Boot trusts. An owner's often has the name of the host.
func (s *standIns) signer(name string) string {
	if isPublicSigner(name) {
		return name
	}
	return s.word(name)
}

// x509Signature is EFI_CERT_X509_GUID.
const x509Signature = "\xa1\x59\xc0\xa5\xe4\x94\xa7\x4a\x87\xb5\xab\x15\x5c\x2b\xf0\x72"

// signatureLists takes a variable of EFI_SIGNATURE_LIST structures (UEFI 2.10, section 32.4.1). A key identifies its
// owner as well as a name does, so each certificate gives way to one that has nothing but a name.
func (s *standIns) signatureLists(variable []byte) []byte {
	const attributes, header, owner = 4, 28, 16
	le := binary.LittleEndian
	out := slices.Clone(variable[:attributes])
	for rest := variable[attributes:]; len(rest) >= header; {
		length, each := int(le.Uint32(rest[16:])), int(le.Uint32(rest[24:]))
		if length < header || length > len(rest) || each <= owner {
			break
		}
		list := field(rest, min(header+int(le.Uint32(rest[20:])), length), length)
		for ; string(rest[:16]) == x509Signature && len(list) >= each; list = list[each:] {
			certificate, err := x509.ParseCertificate(list[owner:each])
			if err != nil {
				continue
			}
			for _, organization := range certificate.Subject.Organization {
				s.learnOrganization(organization)
			}
			entry := append(make([]byte, owner), bareCertificate(s.signer(certificate.Subject.CommonName))...)
			out = append(out, x509Signature...)
			for _, size := range []int{header + len(entry), 0, len(entry)} {
				out = le.AppendUint32(out, uint32(size))
			}
			out = append(out, entry...)
		}
		rest = rest[length:]
	}
	return out
}

// bareCertificate has a common name, and neither a key nor a signature (RFC 5280, section 4.1).
func bareCertificate(name string) []byte {
	const sequence, set, utf8String = 0x30, 0x31, 0x0c
	const (
		serial     = "\x02\x01\x01"
		algorithm  = "\x30\x03\x06\x01\x00"
		commonName = "\x06\x03\x55\x04\x03"
		date       = "\x17\x0d000101000000Z"
		noBits     = "\x03\x01\x00"
	)
	subject := der(sequence, der(set, der(sequence, commonName+der(utf8String, name))))
	body := serial + algorithm + der(sequence, "") + der(sequence, date+date) + subject + der(sequence, algorithm+noBits)
	return []byte(der(sequence, der(sequence, body)+algorithm+noBits))
}

func der(tag byte, value string) string {
	length := bytes.TrimLeft(binary.BigEndian.AppendUint32(nil, uint32(len(value))), "\x00")
	if len(value) < 0x80 {
		return string([]byte{tag, byte(len(value))}) + value
	}
	return string([]byte{tag, 0x80 | byte(len(length))}) + string(length) + value
}
