package efi

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"debug/pe"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/pefile"
	"github.com/lpmos/lpmos/agent/sbat"
	"github.com/lpmos/lpmos/agent/wire"
)

// maxVerified is the number of signatures of one file that are verified. Real files have up to three.
const maxVerified = 4

// Verify hashes a program for an architecture (GOARCH) and verifies its signatures. It leaves Path empty.
func Verify(file []byte, arch string) wire.BootProgram {
	p := wire.BootProgram{SBAT: sbat.Parse(pefile.Sections(file)[sbat.Section])}
	if err := verify(file, arch, &p); err != nil {
		p.Unchecked = disk.Clean(err.Error())
	}
	return p
}

func verify(file []byte, arch string, p *wire.BootProgram) error {
	header, err := readHeaders(bytes.NewReader(file))
	if err != nil {
		return err
	}
	if header.arch() != arch {
		return errors.New("the file is for another architecture")
	}
	signatures, err := readSignatures(bytes.NewReader(file), int64(len(file)), header)
	if err != nil {
		return err
	}
	if len(signatures) > maxVerified {
		return errors.New("the file has too many signatures")
	}
	p.Hash, err = authenticodeHash(file, header)
	if err != nil {
		return err
	}
	var unchecked error
	for _, der := range signatures {
		signature, err := verifySignature(der, p.Hash)
		switch {
		case errors.Is(err, errMismatch):
			p.Modified = true
		case err != nil:
			unchecked = err
		default:
			p.Signatures = append(p.Signatures, signature)
		}
	}
	return unchecked
}

// authenticodeHash covers the headers without the two fields that signing changes, the sections in file order, and
// any data between them and the signatures.
func authenticodeHash(file []byte, header headers) ([]byte, error) {
	const checksumOffset, directoryOffset = 88, 168 // from the PE signature
	damaged := errors.New("the PE headers do not match the file size")
	start := int64(binary.LittleEndian.Uint32(file[60:]))
	checksum := start + checksumOffset
	directory := start + directoryOffset
	hashed := int64(header.SizeOfHeaders)
	end := int64(len(file)) - int64(header.DataDirectory[pe.IMAGE_DIRECTORY_ENTRY_SECURITY].Size)
	if hashed < directory+8 || hashed > end {
		return nil, damaged
	}
	parts := [][]byte{file[:checksum], file[checksum+4 : directory], file[directory+8 : hashed]}
	sections := slices.DeleteFunc(pefile.Table(file), func(s pefile.Section) bool { return s.Size == 0 })
	slices.SortStableFunc(sections, func(a, b pefile.Section) int { return cmp.Compare(a.Offset, b.Offset) })
	for _, s := range sections {
		hashed += s.Size
		if s.Offset+s.Size > end || hashed > end {
			return nil, damaged
		}
		parts = append(parts, file[s.Offset:s.Offset+s.Size])
	}
	hash := sha256.New()
	for _, part := range append(parts, file[hashed:end]) {
		_, _ = hash.Write(part) // it never fails
	}
	return hash.Sum(nil), nil
}
