package initramfs

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cavaliergopher/cpio"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// moduleFile is an object file with nothing but what a module says about itself.
func moduleFile(t *testing.T, fields ...string) string {
	const names, sections = "\x00.modinfo\x00", 64 + 3*64
	info := strings.Join(fields, "\x00")
	var out bytes.Buffer
	for _, part := range []any{
		elf.Header64{Ident: [16]byte{0x7f, 'E', 'L', 'F', 2, 1, 1}, Type: 1, Version: 1, Shoff: 64, Shentsize: 64, Shnum: 3, Shstrndx: 1},
		elf.Section64{},
		elf.Section64{Type: uint32(elf.SHT_STRTAB), Off: sections, Size: uint64(len(names))},
		elf.Section64{Name: 1, Type: uint32(elf.SHT_PROGBITS), Off: sections + uint64(len(names)), Size: uint64(len(info))},
	} {
		if err := binary.Write(&out, binary.LittleEndian, part); err != nil {
			t.Fatal(err)
		}
	}
	return out.String() + names + info
}

// kernelTree writes the modules of a kernel package, and its lists.
func kernelTree(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "6.1.0-test")
	for file, fields := range map[string][]string{
		"kernel/net/card.ko":              {"depends=mdio,libcrc32c", "alias=pci:v00008086d*", "softdep=post: virtio", "softdep=pre: nowhere"},
		"kernel/net/mdio.ko":              nil,
		"kernel/lib/libcrc32c.ko":         {"softdep=pre: crc32c post: virtio"},
		"kernel/crypto/crc32c_generic.ko": {"alias=crc32c"},
		"kernel/crypto/crc32c-intel.ko":   {"alias=crc32c"},
		"kernel/drivers/virtio_net.ko":    {"depends=virtio", "alias=virtio:d00000001v*"},
		"kernel/drivers/virtio.ko":        nil,
	} {
		writeFile(t, filepath.Join(dir, file), moduleFile(t, append(fields, "name="+Name(file))...))
	}
	writeFile(t, filepath.Join(dir, "kernel/sound/damaged.ko"), "only a test that wants this module may read it")
	writeFile(t, filepath.Join(dir, "modules.builtin"), "kernel/drivers/efi/efivarfs.ko\n")
	writeFile(t, filepath.Join(dir, "modules.order"), "kernel/net/card.ko\nkernel/crypto/crc32c_generic.ko\n")
	return dir
}

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestResolveLoadsNeedsFirst(t *testing.T) {
	m, err := Open(kernelTree(t))
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		patterns []string
		want     []string
	}{
		{[]string{"virtio_net"}, []string{"kernel/drivers/virtio.ko", "kernel/drivers/virtio_net.ko"}},
		{[]string{"virtio*"}, []string{"kernel/drivers/virtio.ko", "kernel/drivers/virtio_net.ko"}},
		// The soft dependency of a dependency comes before both.
		{[]string{"card"}, []string{"kernel/net/mdio.ko", "kernel/crypto/crc32c_generic.ko", "kernel/lib/libcrc32c.ko", "kernel/net/card.ko"}},
		{[]string{"efivarfs"}, nil},
	} {
		got, err := m.Resolve(tt.patterns)
		if err != nil || !slices.Equal(got, tt.want) {
			t.Errorf("%v: %v, %v; want %v", tt.patterns, got, err, tt.want)
		}
	}
	if _, err := m.Resolve([]string{"virtio", "gone", "lost*"}); err == nil || !strings.Contains(err.Error(), "gone, lost*") {
		t.Errorf("unknown modules: %v", err)
	}
	if _, err := m.Resolve([]string{"damaged"}); err == nil || !strings.Contains(err.Error(), "damaged.ko") {
		t.Errorf("a damaged module: got %v, want an error that names it", err)
	}
}

func TestArchiveHoldsModulesAndTheirLists(t *testing.T) {
	m, err := Open(kernelTree(t))
	if err != nil {
		t.Fatal(err)
	}
	files, err := m.Resolve([]string{"card"})
	if err != nil {
		t.Fatal(err)
	}
	build := func() []byte {
		a := New()
		a.File("init", 0o755, []byte("#!/bin/sh\n"))
		a.Link("bin/sh", "busybox")
		a.CharDevice("dev/console", 5, 1)
		if err := m.AddTo(a, files); err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		n, err := a.WriteTo(&out)
		if err != nil || n != int64(out.Len()) || n%512 != 0 {
			t.Fatalf("wrote %d bytes, said %d: %v", out.Len(), n, err)
		}
		return out.Bytes()
	}
	archive := build()
	if !bytes.Equal(archive, build()) {
		t.Error("the same files gave other bytes")
	}
	got := map[string]string{}
	modes := map[string]cpio.FileMode{}
	r := cpio.NewReader(bytes.NewReader(archive))
	for {
		h, err := r.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		if h.ModTime.Unix() != 0 || h.Uid != 0 || h.Guid != 0 {
			t.Errorf("%s: belongs to %d:%d, time %v", h.Name, h.Uid, h.Guid, h.ModTime)
		}
		data, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		got[h.Name], modes[h.Name] = string(data), h.Mode
	}
	root := "lib/modules/6.1.0-test/"
	if got["init"] != "#!/bin/sh\n" || modes["init"] != 0o100755 || modes["lib"] != 0o040755 || modes["dev/console"] != 0o020600 {
		t.Errorf("entries are %v", modes)
	}
	if want := "alias pci:v00008086d* card\nalias crc32c crc32c_generic\n"; got[root+"modules.alias"] != want {
		t.Errorf("modules.alias: %q, want %q", got[root+"modules.alias"], want)
	}
	if want := "kernel/net/card.ko: kernel/lib/libcrc32c.ko kernel/crypto/crc32c_generic.ko kernel/net/mdio.ko\n"; !strings.Contains(got[root+"modules.dep"], want) {
		t.Errorf("modules.dep: %q", got[root+"modules.dep"])
	}
	if got[root+"kernel/net/mdio.ko"] != moduleFile(t, "name=mdio") {
		t.Error("a module is missing")
	}
}

// The kernel's reader is strict about padding; so is GNU cpio.
func TestRealCpioReadsTheArchive(t *testing.T) {
	testkit.Need(t, "cpio")
	a := New()
	a.File("a/b", 0o644, []byte("12345"))
	a.File("z", 0o644, nil)
	var out bytes.Buffer
	if _, err := a.WriteTo(&out); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("cpio", "-t", "--quiet")
	cmd.Stdin = &out
	list, err := cmd.CombinedOutput()
	if err != nil || string(list) != "a\na/b\nz\n" {
		t.Errorf("cpio lists %q: %v", list, err)
	}
}
