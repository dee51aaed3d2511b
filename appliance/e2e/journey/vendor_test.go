package journey

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// shimDir is where Debian's packages shim-signed and shim-helpers-amd64-signed put shim,
// its fallback loader and the list that the latter reads.
const shimDir = "/usr/lib/shim/"

// vendorFile is a Debian-style name.
const vendorFile = "debian-12-genericcloud-amd64.qcow2"

// packed is an image as it is published: a compressed qcow2.
func packed(t *testing.T, image string) string {
	t.Helper()
	testkit.Need(t, "qemu-img")
	file := filepath.Join(t.TempDir(), vendorFile)
	if out, err := exec.Command("qemu-img", "convert", "-c", "-O", "qcow2", image, file).CombinedOutput(); err != nil {
		t.Fatalf("qemu-img: %v\n%s", err, out)
	}
	return file
}

// vendorImage is the tiny image with an EFI system partition as Ubuntu and the Red Hat
// family lay it out: shim and its fallback loader under the name that firmware looks for
// on any disk, and all the system's boot files in a vendor folder.
func vendorImage(t *testing.T) string {
	t.Helper()
	testkit.Need(t, "mcopy", shimDir+"shimx64.efi.signed")
	dir := t.TempDir()
	image, grub := filepath.Join(dir, "vendor.raw"), filepath.Join(dir, "grubx64.efi")
	whole, err := os.ReadFile(tinyImage(t))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(image, whole, 0o600); err != nil {
		t.Fatal(err)
	}
	esp := image + "@@8M" // images/osimage puts it there
	mtool := func(args ...string) {
		t.Helper()
		cmd := exec.Command(args[0], append([]string{"-i", esp}, args[1:]...)...)
		cmd.Env = append(os.Environ(), "MTOOLS_SKIP_CHECK=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%q: %v\n%s", args, err, out)
		}
	}
	mtool("mcopy", "::EFI/BOOT/BOOTX64.EFI", grub)
	mtool("mmd", "::EFI/debian")
	for _, f := range [][2]string{
		{shimDir + "shimx64.efi.signed", "BOOT/BOOTX64.EFI"},
		{shimDir + "fbx64.efi.signed", "BOOT/fbx64.efi"},
		{shimDir + "shimx64.efi.signed", "debian/shimx64.efi"},
		{shimDir + "BOOTX64.CSV", "debian/BOOTX64.CSV"},
		{grub, "debian/grubx64.efi"},
	} {
		mtool("mcopy", "-o", f[0], "::EFI/"+f[1])
	}
	return image
}

// bootOrder reads the boot order from a machine's UEFI variables: each entry's name, and its file if
// any. The machine must be off.
func bootOrder(t *testing.T, m lab.MachineState) []string {
	t.Helper()
	vars, err := os.ReadFile(filepath.Join(m.Dir, "uefi-vars.fd"))
	if err != nil {
		t.Fatal(err)
	}
	var list []string
	for order := uefiVariable(vars, "BootOrder"); len(order) >= 2; order = order[2:] {
		entry := uefiVariable(vars, fmt.Sprintf("Boot%04X", binary.LittleEndian.Uint16(order)))
		if len(entry) < 6 {
			t.Fatalf("the boot order names an entry that is not there: %x", order[:2])
		}
		name := text(entry[6:])
		if at := bytes.Index(entry, ucs2(`\EFI\`)); at >= 0 {
			name += " " + text(entry[at:])
		}
		list = append(list, name)
	}
	t.Logf("%s tries %s", m.Name, strings.Join(list, ", "))
	return list
}

// uefiVariable finds a variable in OVMF's store (AUTHENTICATED_VARIABLE_HEADER of EDK2):
// 60 bytes, the name, the data. An old value stays where it was, in another state.
func uefiVariable(store []byte, name string) []byte {
	const header, added = 60, 0x3f
	key := append(ucs2(name), 0, 0)
	for at := 0; ; {
		next := bytes.Index(store[at:], key)
		if next < 0 {
			return nil
		}
		at += next
		if h := at - header; h >= 0 && store[h] == 0xaa && store[h+1] == 0x55 && store[h+2] == added {
			size := int(binary.LittleEndian.Uint32(store[h+40:]))
			return store[at+len(key):][:size]
		}
		at += len(key)
	}
}

func ucs2(s string) []byte {
	var b []byte
	for _, c := range utf16.Encode([]rune(s)) {
		b = binary.LittleEndian.AppendUint16(b, c)
	}
	return b
}

// text reads UCS-2 up to its zero.
func text(b []byte) string {
	var u []uint16
	for ; len(b) >= 2 && (b[0] != 0 || b[1] != 0); b = b[2:] {
		u = append(u, binary.LittleEndian.Uint16(b))
	}
	return string(utf16.Decode(u))
}
