// Package efikeys reads Secure Boot's signature databases, such as db, dbx and MokList (UEFI 2.10, section 32.4.1).
package efikeys

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/binary"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// The types of entries: EFI_CERT_X509_GUID and EFI_CERT_SHA256_GUID.
const (
	TypeX509   = "\xa1\x59\xc0\xa5\xe4\x94\xa7\x4a\x87\xb5\xab\x15\x5c\x2b\xf0\x72"
	TypeSHA256 = "\x26\x16\xc4\xc1\x4c\x50\x92\x40\xac\xa9\x41\xf9\x36\x93\x43\x28"
)

const (
	guidBytes   = 16
	headerBytes = 28
)

// Parse reads a sequence of EFI_SIGNATURE_LIST structures. Callers that store the result apply its Limit.
func Parse(b []byte) (list wire.KeyList) {
	le := binary.LittleEndian
	for len(b) >= headerBytes {
		length := int64(le.Uint32(b[16:]))
		start := headerBytes + int64(le.Uint32(b[20:]))
		each := int64(le.Uint32(b[24:]))
		if length > int64(len(b)) || start > length || each <= guidBytes || (length-start)%each != 0 {
			break
		}
		for at := start; at < length; at += each {
			Add(&list, string(b[:guidBytes]), b[at+guidBytes:at+each]) // an entry starts with its owner's GUID
		}
		b = b[length:]
	}
	if len(b) > 0 {
		list.Incomplete = true
	}
	return list
}

// Add appends an entry to the list, or marks the list as incomplete.
func Add(list *wire.KeyList, entryType string, data []byte) {
	if entryType == TypeSHA256 && len(data) == sha256.Size {
		list.Hashes = append(list.Hashes, data[:wire.HashPrefixBytes]...)
		return
	}
	certificate, err := x509.ParseCertificate(data)
	if entryType != TypeX509 || err != nil {
		list.Incomplete = true
		return
	}
	list.Keys = append(list.Keys, KeyOf(certificate))
}

// KeyOf returns the subject of a certificate.
func KeyOf(c *x509.Certificate) wire.BootKey {
	key := wire.BootKey{Name: disk.Clean(c.Subject.CommonName)}
	if c.PublicKey != nil {
		key.Key = append(key.Key, c.RawSubjectPublicKeyInfo...) // a copy, so that the file can be freed
	}
	return key
}
