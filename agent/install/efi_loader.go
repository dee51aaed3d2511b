package install

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"runtime"
	"strings"
	"unicode/utf16"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// loader is what a boot entry starts.
type loader struct {
	path string // on the EFI system partition
	args string // what it is told
}

// archSuffix is what UEFI calls this machine's architecture in names of files (UEFI
// 2.10, table 3.4).
func archSuffix() string {
	if runtime.GOARCH == "arm64" {
		return "aa64"
	}
	return "x64"
}

// usualLoader is the name under which firmware looks for a loader on a disk it knows
// nothing about, and so where images have one.
func usualLoader() loader {
	return loader{path: `\EFI\BOOT\BOOT` + strings.ToUpper(archSuffix()) + `.EFI`}
}

const (
	maxVendors = 32      // folders that are looked into
	maxBootCSV = 4 << 10 // bytes of a list; a line has some 150
)

// findLoader returns the boot loader of the installed system.
//
// Many distributions have shim under the usual name, and its fallback loader beside it. The
// fallback creates its own boot entry and puts it first: the machine never asks a node again. The
// loader in the distribution's own directory leaves the order alone, and the list beside it, made for
// the fallback, names it (rhboot/shim, fallback.c). As in shim, the first entry wins.
func findLoader(esp *disk.FAT) loader {
	entries, err := esp.List("EFI")
	if err != nil {
		return usualLoader()
	}
	var vendors []string
	for _, e := range entries {
		if e.Folder && !strings.EqualFold(e.Name, "BOOT") && len(vendors) < maxVendors {
			vendors = append(vendors, e.Name)
		}
	}
	for _, vendor := range vendors {
		for _, list := range []string{"BOOT" + archSuffix() + ".CSV", "BOOT.CSV"} {
			b, err := esp.ReadFile("EFI/"+vendor+"/"+list, maxBootCSV)
			if err != nil {
				continue
			}
			for _, l := range parseBootCSV(b) {
				if isProgram(esp, "EFI/"+vendor+"/"+l.path) {
					return loader{`\EFI\` + vendor + `\` + l.path, l.args}
				}
			}
		}
	}
	if isProgram(esp, "EFI/BOOT/BOOT"+archSuffix()+".EFI") {
		return usualLoader()
	}
	// An image taken from a running machine may have its loader only in the vendor's directory.
	for _, vendor := range vendors {
		for _, name := range []string{"shim" + archSuffix() + ".efi", "grub" + archSuffix() + ".efi", "systemd-boot" + archSuffix() + ".efi"} {
			if isProgram(esp, "EFI/"+vendor+"/"+name) {
				return loader{path: `\EFI\` + vendor + `\` + name}
			}
		}
	}
	return usualLoader()
}

// parseBootCSV reads a list: each line has the name of a file in the list's own directory, a
// label, arguments and a comment.
func parseBootCSV(b []byte) (list []loader) {
	for line := range strings.FieldsFuncSeq(decodeCSV(b), func(r rune) bool { return r == '\r' || r == '\n' }) {
		fields := append(strings.SplitN(line, ",", 4), "", "")
		if name := strings.TrimSpace(fields[0]); name != "" && !strings.ContainsAny(name, `/\`) {
			list = append(list, loader{path: name, args: fields[2]})
		}
	}
	return list
}

// isProgram reports whether a file begins as EFI programs do.
func isProgram(esp *disk.FAT, path string) bool {
	b, err := esp.ReadFile(path, 2)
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

// writtenDisk is the disk as it will be: its first chunk is not on it yet.
type writtenDisk struct {
	head []byte
	rest Device
}

// ReadAt reads any bytes; the device wants whole sectors.
func (w writtenDisk) ReadAt(p []byte, off int64) (int, error) {
	n := 0
	if off < int64(len(w.head)) {
		n = copy(p, w.head[off:])
		off += int64(n)
	}
	if n == len(p) {
		return n, nil
	}
	sector := int64(w.rest.Sector())
	start := off / sector * sector
	end := min((off+int64(len(p)-n)+sector-1)/sector*sector, w.rest.Size())
	if end <= off {
		return n, io.EOF
	}
	b := alignedBuffer(int(end - start))
	if _, err := w.rest.ReadAt(b, start); err != nil {
		return n, err
	}
	if n += copy(p[n:], b[off-start:]); n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// esps are the EFI system partitions from which the system will start, the first disk's first. Fedora CoreOS
// makes the second one itself, with the GUID that it is told.
func (in *installer) esps() []disk.ESP {
	first := *in.table.ESP
	switch {
	case in.mirrored():
		return []disk.ESP{first, *in.copies[1].table.ESP}
	case in.storage().Mirror != nil && in.plan.FirstBoot.System == wire.ConfigCoreOS:
		second := first
		second.Unique = disk.MakeGUID("second " + first.Unique.String())
		return []disk.ESP{first, second}
	}
	return []disk.ESP{first}
}

// bootEntry creates the UEFI boot entries. Where that fails the firmware still finds the loader by
// its removable-media name, so it is no reason to fail.
func (in *installer) bootEntry() {
	if in.EFIVars == "" {
		return
	}
	esp := in.table.ESP
	if esp == nil {
		in.logf("no boot entry: the image has no EFI system partition")
		return
	}
	if _, err := os.Stat(in.EFIVars); err != nil {
		in.logf("no boot entry: %v", err)
		return
	}
	starts := usualLoader()
	sector := int64(in.disk.Sector())
	fat, err := disk.Open(writtenDisk{in.table.Head, in.disk}, int64(esp.First)*sector, int64(esp.Count)*sector).FAT()
	if err != nil {
		in.logf("the EFI system partition cannot be read: %v", err)
	} else {
		starts = findLoader(fat)
	}
	entries, err := writeBootEntries(in.EFIVars, starts, in.esps()...)
	if err != nil {
		in.logf("no boot entry: %v; the firmware has to find the loader by itself", err)
		return
	}
	for _, entry := range entries {
		in.logf("boot entry %s starts %s of the installed system", entry, starts.path)
	}
}
