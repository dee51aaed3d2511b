package lab

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
)

// putDiskFirst changes the boot order of a machine that is off, as an installed system may.
func (g *guest) putDiskFirst() error {
	g.press.Lock()
	defer g.press.Unlock()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.run != nil {
		return fmt.Errorf("power off %s before changing its boot order: %w", g.m.Name, errState)
	}
	if g.m.Firmware == "uefi" {
		return editVariables(g.m, variableStore.putDiskFirst)
	}
	g.m.DiskFirst = true
	return nil
}

// bootOrderArgs puts the boot order of a BIOS machine into its CMOS, unless bootIndex sets it. QEMU
// drops the order given as "once" at the first reset.
func bootOrderArgs(m Machine, netboot bool) []string {
	switch {
	case !m.DiskFirst:
		return nil
	case netboot:
		return []string{"-boot", "order=cn,once=nc"}
	}
	return []string{"-boot", "order=cn"}
}

// editVariables changes the UEFI variables of a machine that is off.
func editVariables(m Machine, edit func(variableStore) error) error {
	flash, err := os.ReadFile(m.uefiVars())
	if err == nil {
		err = edit(parseVariables(flash))
	}
	if err == nil {
		err = os.WriteFile(m.uefiVars(), flash, 0o644)
	}
	if err != nil {
		return fmt.Errorf("UEFI variables of %s: %w", m.Name, err)
	}
	return nil
}

// The layout of OVMF's flash (EDK2, MdeModulePkg/Include/Guid/VariableFormat.h): the headers of volume
// and store, then records of header, name and value, aligned to four bytes.
const (
	storeAt       = 72
	storeSizeAt   = storeAt + 16
	firstRecordAt = storeAt + 28

	recordMagic = "\xaa\x55"
	recordValid = recordMagic + "\x3f" // VAR_ADDED
	nameSizeAt  = 36
	valueSizeAt = 40
	headerSize  = 60
)

// variableStore holds slices of the flash, so that writing to them changes it.
type variableStore struct {
	records map[string]variable // by name in UCS-2
	free    []byte
}

type variable struct{ header, value []byte }

func parseVariables(flash []byte) variableStore {
	s, le := variableStore{records: map[string]variable{}}, binary.LittleEndian
	if len(flash) < firstRecordAt {
		return s
	}
	end := min(len(flash), storeAt+int(le.Uint32(flash[storeSizeAt:])))
	rest := flash[firstRecordAt:max(end, firstRecordAt)]
	for len(rest) >= headerSize && bytes.HasPrefix(rest, []byte(recordMagic)) {
		nameEnd := headerSize + int(le.Uint32(rest[nameSizeAt:]))
		valueEnd := nameEnd + int(le.Uint32(rest[valueSizeAt:]))
		if valueEnd > len(rest) {
			return s
		}
		if bytes.HasPrefix(rest, []byte(recordValid)) {
			s.records[string(rest[headerSize:nameEnd])] = variable{rest[:headerSize], rest[nameEnd:valueEnd]}
		}
		rest = rest[min(len(rest), (valueEnd+3)&^3):]
	}
	s.free = rest
	return s
}

func (s variableStore) get(name string) variable { return s.records[string(ucs2(name+"\x00"))] }

// findEntry returns the boot order up to and including the first entry that has one of the texts, or nil.
func (s variableStore) findEntry(texts ...string) []byte {
	order := s.get("BootOrder").value
	for at := 0; at+2 <= len(order); at += 2 {
		entry := s.get(fmt.Sprintf("Boot%04X", binary.LittleEndian.Uint16(order[at:]))).value
		if slices.ContainsFunc(texts, func(text string) bool { return bytes.Contains(entry, ucs2(text)) }) {
			return order[:at+2]
		}
	}
	return nil
}

func (s variableStore) putDiskFirst() error {
	order := s.findEntry(`\EFI\`)
	if order == nil {
		return errors.New("the boot order has no OS entry; install an OS first")
	}
	last := len(order) - 2
	copy(order, slices.Concat(order[last:], order[:last]))
	return nil
}

// netbootOnce sets BootNext, which the firmware deletes as it uses it (UEFI 2.10, section 3.1.2).
func (s variableStore) netbootOnce() error {
	order := s.findEntry("PXEv4", "HTTPv4")
	if order == nil {
		return nil // entries are made at the first start, when the disks are still empty
	}
	entry := order[len(order)-2:]
	if next := s.get("BootNext").value; next != nil {
		copy(next, entry)
		return nil
	}
	name := ucs2("BootNext\x00")
	record := slices.Concat(s.get("BootOrder").header, name, entry) // same vendor and attributes
	binary.LittleEndian.PutUint32(record[nameSizeAt:], uint32(len(name)))
	binary.LittleEndian.PutUint32(record[valueSizeAt:], uint32(len(entry)))
	if len(record) > len(s.free) {
		return errors.New("the UEFI variable store is full or corrupt; boot the machine once so that the firmware can clean it up")
	}
	copy(s.free, record)
	return nil
}

func ucs2(ascii string) (b []byte) {
	for _, c := range []byte(ascii) {
		b = append(b, c, 0)
	}
	return b
}
