package kexec

// No test calls Load with an entry that could pass: it would arm the kernel of the host. The journeys in
// QEMU do that.

import (
	"hash/crc32"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

const disk = "MBR.world.hello.initrd"

func file(content string, extents ...wire.FileExtent) wire.ImageFile {
	return wire.ImageFile{Path: "/boot/file", Extents: extents, CRC32: crc32.ChecksumIEEE([]byte(content))}
}

func TestFilesAreJoinedAtMultiplesOfFour(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	scattered := file("hello\x00\x00\x00\x00world", wire.FileExtent{Start: 10, Bytes: 5}, wire.FileExtent{Bytes: 4}, wire.FileExtent{Start: 4, Bytes: 5})
	staged, err := stage(strings.NewReader(disk), scattered, file("initrd", wire.FileExtent{Start: 16, Bytes: 6}))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = staged.Close() }()
	got, err := io.ReadAll(staged)
	if want := "hello\x00\x00\x00\x00world\x00\x00initrd"; err != nil || string(got) != want {
		t.Errorf("staged %q, want %q: %v", got, want, err)
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) > 0 {
		t.Errorf("%v is left behind: %v", left, err)
	}
}

func TestAFileThatDiffersIsNotStaged(t *testing.T) {
	for name, f := range map[string]wire.ImageFile{
		"changed":         file("hallo", wire.FileExtent{Start: 10, Bytes: 5}),
		"beyond the disk": file("initrd..", wire.FileExtent{Start: 16, Bytes: 8}),
		"beyond any disk": file("initrd", wire.FileExtent{Start: 1 << 63, Bytes: 6}),
	} {
		_, err := stage(strings.NewReader(disk), f)
		if err == nil || !strings.Contains(err.Error(), f.Path) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestLimits(t *testing.T) {
	half := file("", wire.FileExtent{Bytes: wire.MaxEntryBytes / 2})
	for name, c := range map[string]struct {
		entry   wire.BootEntry
		refused bool
	}{
		"at the limits":   {wire.BootEntry{Kernel: half, Initrds: []wire.ImageFile{half}, Args: strings.Repeat("a", wire.MaxEntryArgs)}, false},
		"too large":       {wire.BootEntry{Kernel: half, Initrds: []wire.ImageFile{half, half}}, true},
		"sizes that wrap": {wire.BootEntry{Kernel: file("", wire.FileExtent{Bytes: 1 << 63}, wire.FileExtent{Bytes: 1 << 63})}, true},
		"a long line":     {wire.BootEntry{Args: strings.Repeat("a", wire.MaxEntryArgs+1)}, true},
		"a line with NUL": {wire.BootEntry{Args: "ro\x00 root=x"}, true},
	} {
		err := checkLimits(c.entry)
		if (err != nil) != c.refused {
			t.Errorf("%s: %v", name, err)
		}
	}
}
