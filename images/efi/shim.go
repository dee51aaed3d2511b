package efi

import (
	"bytes"
	"encoding/binary"

	"github.com/lpmos/lpmos/agent/efikeys"
	"github.com/lpmos/lpmos/agent/pefile"
	"github.com/lpmos/lpmos/agent/sbat"
	"github.com/lpmos/lpmos/agent/wire"
)

// ShimPolicy returns what is built into a shim, or nil for any other program.
func ShimPolicy(file []byte) *wire.ShimPolicy {
	section := pefile.Sections(file)[".vendor_cert"]
	if section == nil {
		return nil
	}
	level, _ := sbat.LevelSetBy(file) // older shims have no such section
	return &wire.ShimPolicy{Trusted: vendorList(section, 0), Revoked: vendorList(section, 1), Level: level}
}

// vendorList reads one of the section's two lists. The section starts with their sizes and then their offsets.
func vendorList(section []byte, index int) (list wire.KeyList) {
	if len(section) < 16 {
		return wire.KeyList{Incomplete: true}
	}
	size := int64(binary.LittleEndian.Uint32(section[4*index:]))
	offset := int64(binary.LittleEndian.Uint32(section[8+4*index:]))
	if offset+size > int64(len(section)) || size > maxSignatures {
		return wire.KeyList{Incomplete: true}
	}
	data := section[offset : offset+size]
	if bytes.HasPrefix(data, []byte{0x30, 0x82}) { // a single certificate in DER
		efikeys.Add(&list, efikeys.TypeX509, data)
	} else {
		list = efikeys.Parse(data)
	}
	list.Limit()
	return list
}
