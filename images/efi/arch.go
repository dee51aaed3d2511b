package efi

import (
	"bytes"
	"compress/gzip"
	"debug/elf"
	"debug/pe"
	"encoding/binary"
	"io"
)

// archHeadBytes covers every header that ArchOf reads.
const archHeadBytes = 4096

var (
	peMachines = map[uint16]string{
		pe.IMAGE_FILE_MACHINE_AMD64:       "amd64",
		pe.IMAGE_FILE_MACHINE_ARM64:       "arm64",
		pe.IMAGE_FILE_MACHINE_ARMNT:       "arm",
		pe.IMAGE_FILE_MACHINE_THUMB:       "arm",
		pe.IMAGE_FILE_MACHINE_RISCV64:     "riscv64",
		pe.IMAGE_FILE_MACHINE_LOONGARCH64: "loong64",
	}
	elfMachines = map[elf.Machine]string{
		elf.EM_386:     "amd64", // a Multiboot kernel starts in 32-bit mode
		elf.EM_X86_64:  "amd64",
		elf.EM_AARCH64: "arm64",
		elf.EM_PPC64:   "ppc64le",
	}
)

// ArchOf returns the architecture (GOARCH) of the machines that can start a kernel or an EFI program, or "" if its
// header does not tell. Unlike Read, it also knows kernels without an EFI stub, and those that a bootloader unpacks.
func ArchOf(file io.Reader) string {
	// gzip needs its own header and the first block's tables as well.
	head, _ := io.ReadAll(io.LimitReader(file, 16*archHeadBytes)) // what is missing matches nothing
	if unpacked, err := gzip.NewReader(bytes.NewReader(head)); err == nil {
		head, _ = io.ReadAll(io.LimitReader(unpacked, archHeadBytes)) // the stream is cut short
	}
	has := func(at int, magic string) bool {
		return at >= 0 && at <= len(head) && bytes.HasPrefix(head[at:], []byte(magic))
	}
	le := binary.LittleEndian
	if len(head) < 64 {
		return ""
	}
	peHeader := int(le.Uint32(head[60:]))
	if has(0, "MZ") && has(peHeader, "PE\x00\x00") && peHeader+6 <= len(head) {
		if arch := peMachines[le.Uint16(head[peHeader+4:])]; arch != "" {
			return arch
		}
	}
	switch {
	case has(0x202, "HdrS"): // Documentation/arch/x86/boot.rst
		return "amd64"
	case has(0x38, "ARM\x64"): // Documentation/arch/arm64/booting.rst
		return "arm64"
	case has(0, elf.ELFMAG):
		return elfMachines[elf.Machine(le.Uint16(head[18:]))]
	}
	return ""
}
