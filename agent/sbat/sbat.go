// Package sbat reads the data of Secure Boot Advanced Targeting (rhboot/shim, SBAT.md) and applies shim's rule:
// a bootloader is revoked if one of its components has a lower generation than the machine's level requires.
package sbat

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/pefile"
	"github.com/lpmos/lpmos/agent/wire"
)

// Section is the name of the PE section that lists a bootloader's components.
const Section = ".sbat"

// Variable is the file in efivarfs with the machine's level. SbatLevel itself is hidden from the OS, so shim makes
// this copy at every boot.
const Variable = "SbatLevelRT-605dab50-e046-4300-abb6-3dd810dd8b23"

// MaxBytes is how much of a section or a level is read. Real ones have a few hundred bytes.
const MaxBytes = 16 << 10

// maxWord is the length of the longest component or date that is kept.
const maxWord = 64

// Parse returns the entries of a .sbat section. It skips lines that no level could match.
func Parse(section []byte) []wire.SBATEntry {
	var entries []wire.SBATEntry
	for _, line := range lines(section) {
		component, rest, hasGeneration := strings.Cut(line, ",")
		if hasGeneration && isWord(component) && len(entries) < wire.MaxSBATEntries {
			entries = append(entries, wire.SBATEntry{Component: component, Generation: generation(rest)})
		}
	}
	return entries
}

// ParseLevel reads the text of a level, whose first line is "sbat,1,DATE". It returns nil for any other text.
func ParseLevel(text []byte) *wire.SBATLevel {
	all := lines(text)
	if len(all) == 0 {
		return nil
	}
	first := strings.Split(all[0], ",")
	if len(first) < 3 || first[0] != "sbat" || !isWord(first[2]) {
		return nil
	}
	return &wire.SBATLevel{Date: first[2], Minimum: Parse(text)}
}

// ParseVariable reads the level in the contents of Variable, or returns nil.
func ParseVariable(contents []byte) *wire.SBATLevel {
	const attributeBytes = 4
	return ParseLevel(contents[min(attributeBytes, len(contents)):])
}

// LevelSetBy returns the level to which a shim raises every machine that boots it under Secure Boot.
func LevelSetBy(shim []byte) (*wire.SBATLevel, error) {
	// The section starts with a format version, followed by the offsets of the automatic and the opt-in level.
	// Offsets count from the end of the version (sbat_var.S in shim).
	section := pefile.Sections(shim)[".sbatlevel"]
	if len(section) < 12 || binary.LittleEndian.Uint32(section) != 0 {
		return nil, errors.New("the .sbatlevel section is missing or has an unsupported format")
	}
	start := 4 + int64(binary.LittleEndian.Uint32(section[4:]))
	level := ParseLevel(section[min(start, int64(len(section))):])
	if level == nil {
		return nil, errors.New("the .sbatlevel section contains no SBAT level")
	}
	return level, nil
}

// Revoked returns the first of a bootloader's entries that the level revokes, and the generation that it requires.
func Revoked(entries []wire.SBATEntry, level *wire.SBATLevel) (entry wire.SBATEntry, required int, revoked bool) {
	for _, e := range entries {
		minimum := minimumOf(e.Component, level)
		if e.Generation < minimum {
			return e, minimum, true
		}
	}
	return wire.SBATEntry{}, 0, false
}

// minimumOf goes by the first line that names the component, as shim does.
func minimumOf(component string, level *wire.SBATLevel) int {
	for _, e := range level.Minimum {
		if e.Component == component {
			return e.Generation
		}
	}
	return 0
}

// Requirements lists what a level requires, such as "shim,4 and grub,5".
func Requirements(level *wire.SBATLevel) string {
	var parts []string
	for _, e := range level.Minimum {
		if e.Component != "sbat" { // the version of the format
			parts = append(parts, e.Component+","+strconv.Itoa(e.Generation))
		}
	}
	if len(parts) == 0 {
		return "nothing"
	}
	return strings.Join(parts, " and ")
}

// lines splits the text, which ends at the first NUL.
func lines(data []byte) []string {
	data, _, _ = bytes.Cut(data[:min(len(data), MaxBytes)], []byte{0})
	text := strings.TrimPrefix(string(data), "\ufeff")
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\r' || r == '\n' })
}

// generation reads a number as shim does: up to the first other character, and into 16 bits.
func generation(text string) int {
	var n uint16
	for _, c := range []byte(strings.TrimLeft(text, " ")) {
		if c < '0' || c > '9' {
			break
		}
		n = 10*n + uint16(c-'0')
	}
	return int(n)
}

func isWord(s string) bool {
	isOther := func(r rune) bool { return r <= ' ' || r > '~' }
	return s != "" && len(s) <= maxWord && !strings.ContainsFunc(s, isOther)
}
