package disk

import (
	"bytes"
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

// Loader is what a UEFI boot entry starts.
type Loader struct {
	Path string // on the EFI system partition, with backslashes
	Args string // what it is told
}

// LoaderSuffix is what UEFI calls a processor (GOARCH) in names of files (UEFI 2.10, table 3.4).
func LoaderSuffix(arch string) string {
	if arch == "arm64" {
		return "aa64"
	}
	return "x64"
}

// UsualLoader returns the default UEFI bootloader path. Firmware looks there on a disk that has no boot entry, so images
// put a bootloader there.
func UsualLoader(arch string) Loader {
	return Loader{Path: `\EFI\BOOT\BOOT` + strings.ToUpper(LoaderSuffix(arch)) + `.EFI`}
}

const (
	maxVendors = 32      // folders that are looked into
	maxBootCSV = 4 << 10 // bytes of a list; a line has some 150
)

// Loader returns the bootloader of the OS that owns this EFI system partition.
//
// Many distributions put shim at the default path, next to shim's fallback program. The fallback creates its own boot
// entry and puts it first, so the machine would never netboot again. The bootloader in the distribution's own directory
// does not change the boot order. Its name is in the list that this directory holds for the fallback (rhboot/shim,
// fallback.c). As in shim, the first entry wins.
func (f *FAT) Loader(arch string) Loader {
	entries, err := f.List("EFI")
	if err != nil {
		return UsualLoader(arch)
	}
	var vendors []string
	for _, e := range entries {
		if e.Folder && !strings.EqualFold(e.Name, "BOOT") && len(vendors) < maxVendors {
			vendors = append(vendors, e.Name)
		}
	}
	for _, vendor := range vendors {
		for _, list := range []string{"BOOT" + LoaderSuffix(arch) + ".CSV", "BOOT.CSV"} {
			b, err := f.ReadFile("EFI/"+vendor+"/"+list, maxBootCSV)
			if err != nil {
				continue
			}
			for _, l := range parseBootCSV(b) {
				if f.isProgram("EFI/" + vendor + "/" + l.Path) {
					return Loader{`\EFI\` + vendor + `\` + l.Path, l.Args}
				}
			}
		}
	}
	if f.isProgram("EFI/BOOT/BOOT" + LoaderSuffix(arch) + ".EFI") {
		return UsualLoader(arch)
	}
	// An image captured from a running machine may have a bootloader only in the vendor's directory.
	for _, vendor := range vendors {
		for _, name := range []string{"shim" + LoaderSuffix(arch) + ".efi", "grub" + LoaderSuffix(arch) + ".efi", "systemd-boot" + LoaderSuffix(arch) + ".efi"} {
			if f.isProgram("EFI/" + vendor + "/" + name) {
				return Loader{Path: `\EFI\` + vendor + `\` + name}
			}
		}
	}
	return UsualLoader(arch)
}

// parseBootCSV reads a list: each line has the name of a file in the list's own directory, a
// label, arguments and a comment.
func parseBootCSV(b []byte) (list []Loader) {
	for line := range strings.FieldsFuncSeq(decodeCSV(b), func(r rune) bool { return r == '\r' || r == '\n' }) {
		fields := append(strings.SplitN(line, ",", 4), "", "")
		if name := strings.TrimSpace(fields[0]); name != "" && !strings.ContainsAny(name, `/\`) {
			list = append(list, Loader{Path: name, Args: fields[2]})
		}
	}
	return list
}

// isProgram reports whether a file begins as EFI programs do.
func (f *FAT) isProgram(path string) bool {
	b, err := f.ReadFile(path, 2)
	return err == nil && string(b) == "MZ"
}

// decodeCSV reads the text of a list: UCS-2 in little endian, with a byte-order mark or
// without. Lists that were edited by hand come in other encodings, too.
func decodeCSV(b []byte) string {
	var order binary.ByteOrder = binary.LittleEndian
	switch {
	case bytes.HasPrefix(b, []byte{0xef, 0xbb, 0xbf}):
		return string(b[3:])
	case bytes.IndexByte(b, 0) < 0 && !bytes.HasPrefix(b, []byte{0xff, 0xfe}):
		return string(b)
	case b[0] == 0, bytes.HasPrefix(b, []byte{0xfe, 0xff}):
		order = binary.BigEndian
	}
	var text []uint16
	for ; len(b) >= 2; b = b[2:] {
		c := order.Uint16(b)
		if c == 0 {
			break
		}
		if c != 0xfeff {
			text = append(text, c)
		}
	}
	return string(utf16.Decode(text))
}
