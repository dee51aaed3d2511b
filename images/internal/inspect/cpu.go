package inspect

import (
	"bytes"
	"encoding/binary"
	"math/bits"
)

// firstPrograms are those without which no system comes up.
var firstPrograms = []string{"sbin/init", "usr/lib/systemd/systemd", "bin/sh", "lib64/ld-linux-x86-64.so.2", "lib64/libc.so.6", "lib/x86_64-linux-gnu/libc.so.6",
	"usr/sbin/sshd", "usr/bin/python3"}

// cpuLevel is the highest level of x86-64 that one of them needs, or 0 if any processor will do.
func (l *inspector) cpuLevel() (level int) {
	if l.system == nil {
		return 0
	}
	for _, name := range firstPrograms {
		program, _ := l.system.ReadFile(name, 16<<20)
		level = max(level, neededLevel(program))
	}
	if level < 2 {
		return 0
	}
	return level
}

// neededLevel reads GNU_PROPERTY_X86_ISA_1_NEEDED, by which glibc refuses a program (x86-64 psABI, "Program
// Property"). Package debug/elf is not made for files from outside.
func neededLevel(program []byte) int {
	const isaNeeded, levels, noteHeader = 0xc0008002, 0xf, 16
	le := binary.LittleEndian
	rest := bytesFrom(propertyNote(program), noteHeader)
	for len(rest) >= 12 {
		if le.Uint32(rest) == isaNeeded {
			return bits.Len32(le.Uint32(rest[8:]) & levels)
		}
		rest = bytesFrom(rest, 8+(uint64(le.Uint32(rest[4:]))+7)&^7)
	}
	return 0
}

// propertyNote returns the segment PT_GNU_PROPERTY of a program for x86-64.
func propertyNote(program []byte) []byte {
	const machineX86, gnuProperty, entryBytes = 62, 0x6474e553, 56
	le := binary.LittleEndian
	if len(program) < 64 || !bytes.HasPrefix(program, []byte("\x7fELF\x02\x01")) || le.Uint16(program[18:]) != machineX86 {
		return nil
	}
	table := bytesFrom(program, le.Uint64(program[32:]))
	for i := range min(int(le.Uint16(program[56:])), len(table)/entryBytes) {
		entry := table[i*entryBytes:]
		if le.Uint32(entry) == gnuProperty {
			note := bytesFrom(program, le.Uint64(entry[8:]))
			return note[:min(uint64(len(note)), le.Uint64(entry[32:]))]
		}
	}
	return nil
}

// bytesFrom is b[offset:], and empty past the end.
func bytesFrom(b []byte, offset uint64) []byte { return b[min(offset, uint64(len(b))):] }
