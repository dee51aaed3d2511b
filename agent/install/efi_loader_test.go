package install

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// espFile is a file on an EFI system partition. Files are created in order.
type espFile struct{ path, text string }

// makeESP makes an EFI system partition in sectors of 512 bytes.
func makeESP(t *testing.T, files []espFile) []byte {
	t.Helper()
	dir := t.TempDir()
	esp, from := filepath.Join(dir, "esp"), filepath.Join(dir, "file")
	write := func(path string, b []byte) {
		t.Helper()
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(esp, make([]byte, mib))
	sh(t, tool(t, "mformat"), "-i", esp, "-T", "2048", "-h", "16", "-s", "32", "::")
	made := map[string]bool{".": true}
	var mkdir func(path string)
	mkdir = func(path string) {
		if !made[path] {
			mkdir(filepath.Dir(path))
			sh(t, tool(t, "mmd"), "-i", esp, "::"+path)
			made[path] = true
		}
	}
	for _, f := range files {
		mkdir(filepath.Dir(f.path))
		write(from, []byte(f.text))
		sh(t, tool(t, "mcopy"), "-i", esp, from, "::"+f.path)
	}
	b, err := os.ReadFile(esp)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// csv encodes a list as vendors do, with or without a byte-order mark.
func csv(order binary.AppendByteOrder, s string) string {
	var b []byte
	for _, c := range utf16.Encode([]rune(s)) {
		b = order.AppendUint16(b, c)
	}
	return string(b)
}

func TestFindLoader(t *testing.T) {
	t.Parallel()
	arch := disk.LoaderSuffix(runtime.GOARCH)
	const program = "MZ and so on"
	usual := usualLoader().path
	boot := espFile{"EFI/BOOT/BOOT" + arch + ".EFI", program}
	shim := func(vendor string) espFile { return espFile{"EFI/" + vendor + "/shim" + arch + ".efi", program} }
	list := func(vendor, text string) espFile { return espFile{"EFI/" + vendor + "/BOOT" + arch + ".CSV", text} }
	little := func(s string) string { return csv(binary.LittleEndian, s) }
	line := "shim" + arch + ".efi,vendor,,This is the boot entry for vendor\n"
	for _, c := range []struct {
		name  string
		files []espFile
		want  loader
	}{
		{"nothing at all", nil, loader{path: usual}},
		{"no vendor", []espFile{boot}, loader{path: usual}},
		{"a vendor without a list", []espFile{boot, shim("debian")}, loader{path: usual}},
		{"as Debian writes it", []espFile{boot, shim("debian"), list("debian", little(line))}, loader{path: `\EFI\debian\shim` + arch + ".efi"}},
		{"as the Red Hat family writes it", []espFile{boot, shim("rocky"), list("rocky", little("\ufeff"+line))}, loader{path: `\EFI\rocky\shim` + arch + ".efi"}},
		{"the list of all architectures", []espFile{boot, shim("x"), {"EFI/x/boot.csv", little(line)}}, loader{path: `\EFI\x\shim` + arch + ".efi"}},
		{"with arguments, as images with a unified kernel have it", []espFile{boot, shim("redhat"), list("redhat", little(`shim`+arch+`.efi,redhat,\EFI\Linux\6.12.efi ,UKI`))},
			loader{`\EFI\redhat\shim` + arch + ".efi", `\EFI\Linux\6.12.efi `}},
		{"the first that is there, in two lines", []espFile{boot, shim("a"), list("a", little("gone.efi,a,,\r\n\r\n"+line))}, loader{path: `\EFI\a\shim` + arch + ".efi"}},
		{"of a vendor behind one without a list", []espFile{boot, shim("a"), shim("b"), list("b", little(line))}, loader{path: `\EFI\b\shim` + arch + ".efi"}},
		{"the first of two vendors", []espFile{shim("b"), list("b", little(line)), shim("a"), list("a", little(line)), boot}, loader{path: `\EFI\b\shim` + arch + ".efi"}},
		{"a list of files that are not there", []espFile{boot, list("a", little(line))}, loader{path: usual}},
		{"a list of what is no program", []espFile{boot, {"EFI/a/shim" + arch + ".efi", "no program"}, list("a", little(line))}, loader{path: usual}},
		{"a list in the usual folder", []espFile{boot, shim("BOOT"), list("BOOT", little(line))}, loader{path: usual}},
		{"capital letters", []espFile{boot, shim("DEBIAN"), list("DEBIAN", little(strings.ToUpper(line)))}, loader{path: `\EFI\DEBIAN\SHIM` + strings.ToUpper(arch) + ".EFI"}},
		{"big endian", []espFile{boot, shim("a"), list("a", csv(binary.BigEndian, "\ufeff"+line))}, loader{path: `\EFI\a\shim` + arch + ".efi"}},
		{"UTF-8", []espFile{boot, shim("a"), list("a", "\ufeff"+line)}, loader{path: `\EFI\a\shim` + arch + ".efi"}},
		{"a name that leads elsewhere", []espFile{boot, shim("a"), list("a", little("../BOOT/BOOT"+arch+".EFI,a,,"))}, loader{path: usual}},
		{"from a running machine, without the usual name", []espFile{{"EFI/arch/grub" + arch + ".efi", program}}, loader{path: `\EFI\arch\grub` + arch + ".efi"}},
	} {
		esp := makeESP(t, c.files)
		fat, err := disk.Open(bytes.NewReader(esp), 0, int64(len(esp))).FAT()
		if err != nil {
			t.Fatal(err)
		}
		if got := findLoader(fat); got != c.want {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestAnInstallMakesAnEntryForTheVendorsLoader(t *testing.T) {
	t.Parallel()
	name := "shim" + disk.LoaderSuffix(runtime.GOARCH) + ".efi"
	image := gptImage(t, 17*mib)
	copy(image[2*mib:], makeESP(t, []espFile{{"EFI/ubuntu/" + name, "MZ"}, {"EFI/ubuntu/BOOT" + disk.LoaderSuffix(runtime.GOARCH) + ".CSV", name + ",ubuntu"}}))
	src, vars := newSource(t, image, 512), t.TempDir()
	err := installTo(t.Context(), grantFor(src.man, 32*mib, wire.Contents{}), src, newMemDisk(32*mib, 512), func(o *Options) { o.EFIVars = vars })
	if err != nil {
		t.Fatal(err)
	}
	entry, err := readVar(vars, "Boot0000")
	if err != nil || !bytes.Contains(entry, ucs2(`\EFI\ubuntu\`+name)) {
		t.Errorf("the entry is %x, %v", entry, err)
	}
}

// The partition may begin in the chunk that is not written yet, and end after it.
func TestTheDiskIsReadAsItWillBe(t *testing.T) {
	t.Parallel()
	want := make([]byte, 8*mib)
	noise(want, 5)
	d := newMemDisk(len(want), 4096)
	copy(d.view[chunkBytes:], want[chunkBytes:])
	w := writtenDisk{head: want[:chunkBytes], rest: d}
	for _, part := range [][2]int{{0, 10}, {chunkBytes - 3, 3}, {chunkBytes - 3, 9000}, {chunkBytes, 1}, {chunkBytes + 5000, 5000}, {len(want) - 7, 7}} {
		got := make([]byte, part[1])
		if n, err := w.ReadAt(got, int64(part[0])); err != nil || n != len(got) || !bytes.Equal(got, want[part[0]:][:part[1]]) {
			t.Errorf("%d bytes at %d: %d, %v", part[1], part[0], n, err)
		}
	}
	if _, err := w.ReadAt(make([]byte, 2), int64(len(want))-1); err == nil {
		t.Error("bytes behind the disk's end are read")
	}
}
