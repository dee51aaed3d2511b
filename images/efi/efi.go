// Package efi reads what firmware looks at before it starts an EFI program: the processor it
// was made for and who has signed it. A Linux kernel is one, too. Read only names the signers.
// Verify also checks the signatures against the contents.
package efi

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"debug/pe"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/big"
	"slices"
)

// ErrNotEFI says that a file is not a program that UEFI firmware could start.
var ErrNotEFI = errors.New("not an EFI executable")

// Program describes an EFI program.
type Program struct {
	Arch string // GOARCH; empty for a processor that LPMOS does not know
	// SignedBy lists the subjects and issuers of its signing certificates. It is empty if unsigned.
	SignedBy []string
}

const (
	maxSignatures = 1 << 20 // bytes
	maxNames      = 8
	signedData    = 2 // WIN_CERT_TYPE_PKCS_SIGNED_DATA
)

// headers are the PE headers that the MS-DOS header points to. debug/pe is avoided because it also
// reads the symbol table, which can claim any length.
type headers struct {
	Signature [4]byte
	pe.FileHeader
	pe.OptionalHeader64
}

func (h headers) arch() string {
	return map[uint16]string{pe.IMAGE_FILE_MACHINE_AMD64: "amd64", pe.IMAGE_FILE_MACHINE_ARM64: "arm64"}[h.Machine]
}

// Read reads the headers of a program and its signatures, and nothing of what is between.
func Read(r io.ReaderAt, size int64) (Program, error) {
	header, err := readHeaders(r)
	if err != nil {
		return Program{}, err
	}
	signatures, err := readSignatures(r, size, header)
	if err != nil {
		return Program{}, err
	}
	names, err := signers(signatures)
	return Program{Arch: header.arch(), SignedBy: names}, err
}

func readHeaders(r io.ReaderAt) (headers, error) {
	var dos [64]byte
	if _, err := r.ReadAt(dos[:], 0); err != nil && !errors.Is(err, io.EOF) {
		return headers{}, fmt.Errorf("read the PE headers: %w", err)
	}
	var header headers
	err := binary.Read(io.NewSectionReader(r, int64(binary.LittleEndian.Uint32(dos[60:])), int64(binary.Size(header))), binary.LittleEndian, &header)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return headers{}, fmt.Errorf("read the PE headers: %w", err)
	}
	const pe64 = 0x20b
	if err != nil || string(dos[:2]) != "MZ" || string(header.Signature[:]) != "PE\x00\x00" || header.Magic != pe64 || header.Subsystem != pe.IMAGE_SUBSYSTEM_EFI_APPLICATION {
		return headers{}, ErrNotEFI
	}
	return header, nil
}

// readSignatures returns the PKCS #7 signatures in the program's table of WIN_CERTIFICATE structures.
func readSignatures(r io.ReaderAt, size int64, header headers) (signatures [][]byte, err error) {
	if header.NumberOfRvaAndSizes <= pe.IMAGE_DIRECTORY_ENTRY_SECURITY {
		return nil, nil
	}
	at := header.DataDirectory[pe.IMAGE_DIRECTORY_ENTRY_SECURITY] // its address is a place in the file
	if at.Size == 0 {
		return nil, nil
	}
	if int64(at.VirtualAddress)+int64(at.Size) > size || at.Size > maxSignatures {
		return nil, errors.New("the signatures are truncated or too long")
	}
	table := make([]byte, at.Size)
	if _, err := r.ReadAt(table, int64(at.VirtualAddress)); err != nil && err != io.EOF {
		return nil, fmt.Errorf("read the signatures: %w", err)
	}
	for len(table) >= 8 {
		length := int(binary.LittleEndian.Uint32(table))
		if length < 8 || length > len(table) {
			return nil, errors.New("the signatures are truncated")
		}
		if binary.LittleEndian.Uint16(table[6:]) == signedData {
			signatures = append(signatures, table[8:length])
		}
		table = table[min((length+7)&^7, len(table)):]
	}
	return signatures, nil
}

// signers are the names in a program's signatures.
func signers(signatures [][]byte) (names []string, err error) {
	for _, der := range signatures {
		found, err := signersOf(der)
		if err != nil {
			return nil, fmt.Errorf("cannot parse a signature: %w", err)
		}
		for _, name := range found {
			if !slices.Contains(names, name) && len(names) < maxNames {
				names = append(names, name)
			}
		}
	}
	return names, nil
}

// signersOf reads the signers of a PKCS #7 SignedData (RFC 2315 section 9).
func signersOf(der []byte) (names []string, err error) {
	var info struct {
		Type    asn1.ObjectIdentifier
		Content asn1.RawValue `asn1:"explicit,tag:0"`
	}
	if _, err := asn1.Unmarshal(der, &info); err != nil {
		return nil, err
	}
	var signed struct {
		Version      int
		Digests      asn1.RawValue
		Content      asn1.RawValue
		Certificates asn1.RawValue `asn1:"optional,tag:0"`
		Revoked      asn1.RawValue `asn1:"optional,tag:1"`
		Signers      []struct {
			Version     int
			Certificate struct {
				Issuer asn1.RawValue
				Serial *big.Int
			}
		} `asn1:"set"`
	}
	if _, err := asn1.Unmarshal(info.Content.Bytes, &signed); err != nil {
		return nil, err
	}
	// Certificates need not be there, and may be of a kind that Go refuses.
	certificates, _ := x509.ParseCertificates(signed.Certificates.Bytes)
	for _, c := range certificates {
		names = append(names, nameOf(c.Subject))
	}
	for _, s := range signed.Signers {
		var issuer pkix.RDNSequence
		if _, err := asn1.Unmarshal(s.Certificate.Issuer.FullBytes, &issuer); err != nil {
			return nil, err
		}
		var name pkix.Name
		name.FillFromRDNSequence(&issuer)
		names = append(names, nameOf(name))
	}
	return names, nil
}

// nameOf formats a name for display, in printable ASCII.
func nameOf(n pkix.Name) string {
	name := n.CommonName
	if name == "" {
		name = n.String()
	}
	out := make([]rune, 0, len(name))
	for _, r := range name {
		if r < ' ' || r > '~' {
			r = '?'
		}
		out = append(out, r)
	}
	return string(out[:min(len(out), 100)])
}
