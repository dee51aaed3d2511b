package efi

import (
	"bytes"
	"debug/pe"
	"encoding/binary"
	"strconv"
)

// Sections returns the contents of a program's sections by their names, which tell what kind of loader it
// is. The program may be cut short: what lies beyond is empty, but not nil.
func Sections(program []byte) map[string][]byte {
	from := func(at uint64) []byte { return program[min(at, uint64(len(program))):] }
	if len(program) < 64 || string(program[:2]) != "MZ" {
		return nil
	}
	start := uint64(binary.LittleEndian.Uint32(program[60:])) + 4
	var file pe.FileHeader
	size, err := binary.Decode(from(start), binary.LittleEndian, &file)
	if err != nil {
		return nil
	}
	const maxSections, symbolBytes = 96, 18
	table := make([]pe.SectionHeader32, min(file.NumberOfSections, maxSections))
	if _, err := binary.Decode(from(start+uint64(size)+uint64(file.SizeOfOptionalHeader)), binary.LittleEndian, table); err != nil {
		return nil
	}
	sections := map[string][]byte{}
	for _, s := range table {
		name, _, _ := bytes.Cut(s.Name[:], []byte{0})
		// A long name is "/" and its place among the strings, which follow the symbols.
		place, err := strconv.ParseUint(string(bytes.TrimPrefix(name, []byte("/"))), 10, 32)
		if err == nil {
			long := from(uint64(file.PointerToSymbolTable) + symbolBytes*uint64(file.NumberOfSymbols) + place)
			name, _, _ = bytes.Cut(long[:min(len(long), 64)], []byte{0})
		}
		contents := from(uint64(s.PointerToRawData))
		sections[string(name)] = contents[:min(uint64(s.SizeOfRawData), uint64(len(contents)))]
	}
	return sections
}
