package lab

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"
)

// installedFlash has the network first, a system second, and a deleted boot order.
func installedFlash() []byte {
	flash := make([]byte, firstRecordAt)
	add := func(state, name string, value []byte) {
		header, key := make([]byte, headerSize), ucs2(name+"\x00")
		copy(header, state)
		header[nameSizeAt], header[valueSizeAt] = byte(len(key)), byte(len(value))
		flash = slices.Concat(flash, header, key, value)
		flash = append(flash, make([]byte, -len(flash)&3)...)
	}
	add(recordValid, "Boot0002", ucs2("UEFI PXEv4"))
	add(recordValid, "Boot000A", ucs2(`LPMOS \EFI\BOOT\BOOTX64.EFI`))
	add(recordValid, "BootOrder", []byte{2, 0, 10, 0, 0, 0})
	add(recordMagic+"\x3c", "BootOrder", []byte{0, 0})
	flash = append(flash, bytes.Repeat([]byte{0xff}, 100)...) // room for one more
	binary.LittleEndian.PutUint32(flash[storeSizeAt:], uint32(len(flash)-storeAt))
	return flash
}

func TestNetbootOnceLeavesTheDiskFirst(t *testing.T) {
	t.Parallel()
	flash := installedFlash()
	for _, edit := range []func(variableStore) error{variableStore.putDiskFirst, variableStore.netbootOnce, variableStore.netbootOnce} {
		if err := edit(parseVariables(flash)); err != nil {
			t.Fatal(err)
		}
	}
	for name, want := range map[string][]byte{"BootOrder": {10, 0, 2, 0, 0, 0}, "BootNext": {2, 0}} {
		if got := parseVariables(flash).get(name).value; !bytes.Equal(got, want) {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}
}

// A guest can write anything to its flash.
func FuzzUEFIVariables(f *testing.F) {
	f.Add(installedFlash())
	f.Add(installedFlash()[:200])
	f.Fuzz(func(t *testing.T, flash []byte) {
		flash = bytes.Clone(flash)
		_ = parseVariables(flash).putDiskFirst()
		s := parseVariables(flash)
		if s.findEntry("PXEv4") != nil && s.netbootOnce() == nil && parseVariables(flash).get("BootNext").value == nil {
			t.Error("BootNext was not set")
		}
	})
}
