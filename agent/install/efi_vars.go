package install

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"unsafe"

	"github.com/lpmos/lpmos/agent/disk"
)

// efiGlobal is the vendor GUID of the variables UEFI itself defines.
const efiGlobal = "8be4df61-93ca-11d2-aa0d-00e098032b8c"

// Attributes of a variable: kept over power-off, readable by the firmware's
// boot and the running system.
const efiAttributes = 7

// Flags of a file and the requests that read and set them (linux/fs.h). The
// kernel marks most variables immutable so that rm -r spares the firmware.
const (
	fsGetFlags  = 0x80086601
	fsSetFlags  = 0x40086602
	fsImmutable = 0x10
)

// writeBootEntries is registerOS for a machine that has netbooted.
func writeBootEntries(dir string, starts loader, esps ...disk.ESP) ([]string, error) {
	return registerOS(dir, true, starts, esps)
}

// writeBootEntriesWithoutPXE is registerOS for a machine whose BootCurrent is the old OS or a boot ISO.
func writeBootEntriesWithoutPXE(dir string, starts loader, esps ...disk.ESP) ([]string, error) {
	return registerOS(dir, false, starts, esps)
}

// registerOS registers the installed system's one or two disks with the firmware, after the network
// entry, and returns the entries' names. It reuses our own entries and skips unchanged variables. With one
// disk, the second entry of an earlier mirror is removed.
func registerOS(dir string, netbooted bool, starts loader, esps []disk.ESP) (entries []string, err error) {
	options, err := readBootOptions(dir)
	if err != nil {
		return nil, err
	}
	var ours, stale []uint16
	for i, esp := range esps {
		name := []string{entryName, secondEntryName}[i]
		n, err := entryFor(options, name)
		if err != nil {
			return nil, err
		}
		if err := writeVar(dir, entryVar(n), loadOption(name, esp, starts)); err != nil {
			return nil, err
		}
		options[n] = bootOption{name: name}
		ours, entries = append(ours, n), append(entries, entryVar(n))
	}
	for n, o := range options {
		if o.name == secondEntryName && !slices.Contains(ours, n) {
			stale = append(stale, n)
		}
	}
	if err := writeBootOrder(dir, netbooted, options, ours, stale); err != nil {
		return nil, err
	}
	for _, n := range stale {
		path := filepath.Join(dir, entryVar(n)+"-"+efiGlobal)
		clearImmutable(path)
		_ = os.Remove(path) // outside the order it does no harm
	}
	return entries, nil
}

func entryVar(n uint16) string { return fmt.Sprintf("Boot%04X", n) }

// entryFor returns the number of the entry with this name, or else the first free one.
func entryFor(options map[uint16]bootOption, name string) (uint16, error) {
	for n := range 1 << 16 {
		if options[uint16(n)].name == name {
			return uint16(n), nil
		}
	}
	for n := range 1 << 16 {
		if _, taken := options[uint16(n)]; !taken {
			return uint16(n), nil
		}
	}
	return 0, errors.New("all boot entry numbers are in use")
}

func writeBootOrder(dir string, netbooted bool, options map[uint16]bootOption, ours, stale []uint16) error {
	b, err := readVar(dir, "BootOrder")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var order []uint16
	for ; len(b) >= 2; b = b[2:] {
		if n := binary.LittleEndian.Uint16(b); !slices.Contains(stale, n) {
			order = append(order, n)
		}
	}
	current := ours[0]
	if b, err := readVar(dir, "BootCurrent"); err == nil && len(b) == 2 {
		current = binary.LittleEndian.Uint16(b)
	}
	if netbooted {
		current = markNetbootEntry(options, order, current)
	}
	var out []byte
	for _, n := range bootOrder(order, current, func(n uint16) bool { return options[n].network }, ours...) {
		out = binary.LittleEndian.AppendUint16(out, n)
	}
	return writeVar(dir, "BootOrder", out)
}

// readBootOptions reads all Boot#### variables. An invalid one still occupies its number.
func readBootOptions(dir string) (map[uint16]bootOption, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	options := make(map[uint16]bootOption)
	for _, f := range files {
		name, ok := strings.CutSuffix(f.Name(), "-"+efiGlobal)
		if !ok || len(name) != 8 || !strings.HasPrefix(name, "Boot") {
			continue
		}
		n, err := strconv.ParseUint(name[4:], 16, 16)
		if err != nil {
			continue
		}
		b, err := readVar(dir, name)
		if err != nil {
			return nil, err
		}
		o, _ := parseLoadOption(b)
		options[uint16(n)] = o
	}
	return options, nil
}

// readVar returns a variable's bytes without its attributes.
func readVar(dir, name string) ([]byte, error) {
	b, err := os.ReadFile(filepath.Join(dir, name+"-"+efiGlobal))
	if err != nil {
		return nil, err
	}
	if len(b) < 4 {
		return nil, fmt.Errorf("EFI variable %s is too short (%d bytes)", name, len(b))
	}
	return b[4:], nil
}

// writeVar sets a variable. efivarfs wants all of it, attributes first, in one
// write. Flash wears: a variable that is right is left alone.
func writeVar(dir, name string, data []byte) error {
	if old, err := readVar(dir, name); err == nil && bytes.Equal(old, data) {
		return nil
	}
	path := filepath.Join(dir, name+"-"+efiGlobal)
	clearImmutable(path)
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(append([]byte{efiAttributes, 0, 0, 0}, data...))
	return errors.Join(err, f.Close())
}

// clearImmutable is best effort: most of these variables are writable, and the write fails if not.
func clearImmutable(path string) {
	f, err := os.Open(path)
	if err != nil {
		return
	}
	defer f.Close()
	var flags uintptr
	if _, _, e := syscall.Syscall(syscall.SYS_IOCTL, f.Fd(), fsGetFlags, uintptr(unsafe.Pointer(&flags))); e != 0 {
		return
	}
	flags &^= fsImmutable
	syscall.Syscall(syscall.SYS_IOCTL, f.Fd(), fsSetFlags, uintptr(unsafe.Pointer(&flags)))
}
