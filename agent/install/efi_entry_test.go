package install

import (
	"bytes"
	"encoding/hex"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
)

var testESP = disk.ESP{Number: 2, First: 0x1000, Count: 0x4000, Unique: disk.GUID([]byte("\x67\x45\x23\x01\xab\x89\xef\xcd\x01\x23\x45\x67\x89\xab\xcd\xef")), Format: 2}

// The bytes were checked against the layout of UEFI 2.10, field by field.
func TestLoadOptionGolden(t *testing.T) {
	want := "01000000" + "5e00" + // active, path of 94 bytes
		"4c0050004d004f0053000000" + // "LPMOS"
		"04012a00" + "02000000" + "0010000000000000" + "0040000000000000" +
		"67452301ab89efcd0123456789abcdef" + "0202" +
		"04043000" + hex.EncodeToString(ucs2(`\EFI\BOOT\BOOTX64.EFI`)) +
		"7fff0400"
	got := hex.EncodeToString(loadOption("LPMOS", testESP, loader{path: `\EFI\BOOT\BOOTX64.EFI`}))
	if got != want {
		t.Errorf("got\n%s, want\n%s", got, want)
	}
	got = hex.EncodeToString(loadOption("LPMOS", testESP, loader{`\EFI\BOOT\BOOTX64.EFI`, "é "}))
	if want += "e9002000"; got != want {
		t.Errorf("with arguments got\n%s, want\n%s", got, want)
	}
}

// A partition of an MBR is known by the disk's signature (UEFI 2.10, table 10-49).
func TestLoadOptionOfAnMBR(t *testing.T) {
	esp := disk.ESP{Number: 1, First: 2048, Count: 4096, Unique: disk.GUID{0x78, 0x56, 0x34, 0x12}, Format: 1}
	want := "04012a00" + "01000000" + "0008000000000000" + "0010000000000000" + "78563412000000000000000000000000" + "0101"
	if got := hex.EncodeToString(loadOption("LPMOS", esp, usualLoader())); !strings.Contains(got, want) {
		t.Errorf("got %s, want %s in it", got, want)
	}
}

func TestBootOrder(t *testing.T) {
	network := func(n uint16) bool { return n == 2 || n == 3 }
	for _, c := range []struct {
		name    string
		order   []uint16
		current uint16
		want    []uint16
	}{
		{"the network first, then ours", []uint16{0, 1, 2, 3}, 3, []uint16{3, 7, 0, 1, 2}},
		{"not from the network", []uint16{0, 1, 2}, 1, []uint16{7, 0, 1, 2}},
		{"from a stick, and the network is first", []uint16{2, 3, 0, 1}, 1, []uint16{2, 3, 7, 0, 1}},
		{"ours was there", []uint16{2, 7, 0}, 2, []uint16{2, 7, 0}},
		{"ours was first", []uint16{7, 2, 0}, 2, []uint16{2, 7, 0}},
		{"no order yet", nil, 7, []uint16{7}},
		{"started ours", []uint16{7, 2}, 7, []uint16{2, 7}},
	} {
		if got := bootOrder(c.order, c.current, network, 7); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

// netOption is a firmware's entry for a network card: ACPI, PCI, MAC, IPv4.
func netOption() []byte {
	path := []byte{2, 1, 12, 0, 0xd0, 0x41, 3, 0x0a, 0, 0, 0, 0, 1, 1, 6, 0, 0, 3}
	mac := make([]byte, 37)
	mac[0], mac[1], mac[2] = 3, 11, 37
	path = append(append(path, mac...), 0x7f, 0xff, 4, 0)
	opt := []byte{1, 0, 0, 0, byte(len(path)), 0}
	return append(append(opt, ucs2("UEFI PXEv4 (MAC:525400000001)")...), path...)
}

func TestWriteBootEntry(t *testing.T) {
	dir := t.TempDir()
	put := func(name string, data ...byte) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name+"-"+efiGlobal), append([]byte{7, 0, 0, 0}, data...), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	put("Boot0000", loadOption("UiApp", testESP, loader{path: `\ui.efi`})...)
	put("Boot0001", netOption()...)
	put("Boot0002", 1, 2, 3) // no load option, and its number is taken
	put("BootOrder", 0, 0, 1, 0, 2, 0)
	put("BootCurrent", 1, 0)
	put("BootNext", 1, 0)
	put("Bootxxxx", 1)

	for _, pass := range []string{"first", "again"} {
		name, err := writeBootEntries(dir, usualLoader(), testESP)
		if err != nil || !slices.Equal(name, []string{"Boot0003"}) {
			t.Fatalf("%s: %q, %v", pass, name, err)
		}
		entry, err := os.ReadFile(filepath.Join(dir, "Boot0003-"+efiGlobal))
		want := append([]byte{7, 0, 0, 0}, loadOption(entryName, testESP, usualLoader())...)
		if err != nil || !bytes.Equal(entry, want) {
			t.Errorf("%s: the entry is %x (%v), want %x", pass, entry, err, want)
		}
		order, err := os.ReadFile(filepath.Join(dir, "BootOrder-"+efiGlobal))
		if want := []byte{7, 0, 0, 0, 1, 0, 3, 0, 0, 0, 2, 0}; err != nil || !bytes.Equal(order, want) {
			t.Errorf("%s: the order is %x (%v), want %x", pass, order, err, want)
		}
	}
	// Another disk: the same entry leads there.
	other := testESP
	other.Unique[0]++
	if name, err := writeBootEntries(dir, usualLoader(), other); err != nil || !slices.Equal(name, []string{"Boot0003"}) {
		t.Errorf("on another disk: %q, %v", name, err)
	}
	if _, err := writeBootEntries(filepath.Join(dir, "none"), usualLoader(), testESP); err == nil {
		t.Error("no directory, and no error")
	}
}

func TestLoaderPath(t *testing.T) {
	want := map[string]string{"amd64": `\EFI\BOOT\BOOTX64.EFI`, "arm64": `\EFI\BOOT\BOOTAA64.EFI`}[runtime.GOARCH]
	if got := usualLoader().path; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func FuzzLoadOption(f *testing.F) {
	f.Add(netOption())
	f.Add(loadOption("LPMOS", testESP, loader{path: `\x`}))
	f.Fuzz(func(t *testing.T, b []byte) {
		o, ok := parseLoadOption(b)
		if ok && len(o.name)*2 > len(b)*3 {
			t.Errorf("a name of %d bytes out of %d", len(o.name), len(b))
		}
	})
}
