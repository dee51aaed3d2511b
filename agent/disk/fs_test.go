package disk

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// put writes a file below dir, with its directories.
func put(t *testing.T, dir, name string, data []byte) {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, data, 0o600)); err != nil {
		t.Fatal(err)
	}
}

// gather reads a file from its extents.
func gather(t *testing.T, volume *bytes.Reader, extents []Extent) (file []byte) {
	t.Helper()
	for _, e := range extents {
		b := make([]byte, e.Bytes)
		if e.Start != 0 {
			if _, err := volume.ReadAt(b, e.Start); err != nil {
				t.Fatal(err)
			}
		}
		file = append(file, b...)
	}
	return file
}

func TestFilesOfExt(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	big := make([]byte, 1500<<10)
	for i := range big {
		big[i] = byte(i >> 10)
	}
	put(t, root, "usr/lib/modules/6.1.0-amd64/modules.dep", big)
	put(t, root, "usr/lib/os-release", []byte("ID=debian\n"))
	for i := range 300 { // more than one block of names
		put(t, root, fmt.Sprintf("usr/share/a-file-with-a-long-name-%03d", i), nil)
	}
	// A file with holes has many extents, and so a tree of them.
	holes := make([]byte, 2<<20)
	for at := 0; at < len(holes); at += 8192 {
		copy(holes[at:], fmt.Sprintf("block %d", at))
	}
	sparse, err := os.Create(filepath.Join(root, "holes"))
	if err != nil {
		t.Fatal(err)
	}
	for at := 0; at < len(holes); at += 8192 {
		if _, err := sparse.WriteAt(holes[at:at+16], int64(at)); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(sparse.Truncate(int64(len(holes))), sparse.Close(),
		os.MkdirAll(filepath.Join(root, "etc"), 0o755),
		os.Symlink("usr/lib", filepath.Join(root, "lib")),
		os.Symlink("../usr/lib/os-release", filepath.Join(root, "etc/os-release")),
		os.Symlink("/lib/os-release", filepath.Join(root, "etc/absolute")),
		os.Symlink("loop", filepath.Join(root, "loop")),
		os.Symlink("./././././././././././././././././././././././././././././././././usr/lib/os-release", filepath.Join(root, "long"))); err != nil {
		t.Fatal(err)
	}
	for _, features := range []string{"", "^extents,^64bit,^metadata_csum", "dir_index,metadata_csum"} {
		name := file(t, 24*mib)
		run(t, "mke2fs", "-q", "-F", "-t", "ext4", "-b", "1024", "-O", features, "-d", root, name)
		disk := bytes.NewReader(read(t, name))
		e, err := Open(disk, 0, disk.Size()).Ext()
		if err != nil {
			t.Fatalf("%q: %v", features, err)
		}
		for path, want := range map[string][]byte{
			"/lib/modules/6.1.0-amd64/modules.dep":  big,
			"holes":                                 holes,
			"etc/os-release":                        []byte("ID=debian\n"),
			"etc/absolute":                          []byte("ID=debian\n"),
			"long":                                  []byte("ID=debian\n"),
			"usr/share/a-file-with-a-long-name-299": {},
		} {
			got, err := e.ReadFile(path, 4<<20)
			if err != nil || !bytes.Equal(got, want) {
				t.Errorf("%q: %s: %d bytes of %d, %v", features, path, len(got), len(want), err)
			}
			extents, err := e.Locate(path)
			if err != nil || !bytes.Equal(gather(t, disk, extents), want) {
				t.Errorf("%q: %s does not lie at %v: %v", features, path, extents, err)
			}
		}
		if got, err := e.ReadFile("holes", 10000); err != nil || !bytes.Equal(got, holes[:10000]) {
			t.Errorf("%q: %d bytes of 10000, %v", features, len(got), err)
		}
		if list, err := e.List("lib/modules"); err != nil || len(list) != 1 || list[0] != (Entry{"6.1.0-amd64", true}) {
			t.Errorf("%q: %v, %v", features, list, err)
		}
		if list, err := e.List("usr/share"); err != nil || len(list) != 300 {
			t.Errorf("%q: %d names, %v", features, len(list), err)
		}
		if _, err := e.ReadFile("etc/fstab", 10); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%q: a file that is not there: %v", features, err)
		}
		if _, err := e.ReadFile("loop", 10); err == nil {
			t.Errorf("%q: a loop of links ends nowhere", features)
		}
	}
}

func TestFilesOfFAT(t *testing.T) {
	t.Parallel()
	csv := []byte("\xff\xfes\x00h\x00i\x00m\x00")
	from := t.TempDir()
	put(t, from, "csv", csv)
	big := bytes.Repeat([]byte("0123456789abcdef"), 20000)
	put(t, from, "big", big)
	for size, bits := range map[int64]string{2: "12", 16: "16", 40: "32"} {
		name := file(t, size*mib)
		run(t, "mkfs.vfat", "-F", bits, "-n", "ESP", name)
		run(t, "mmd", "-i", name, "::EFI", "::EFI/BOOT", "::EFI/debian")
		run(t, "mcopy", "-i", name, filepath.Join(from, "csv"), "::gap")
		run(t, "mcopy", "-i", name, filepath.Join(from, "csv"), "::EFI/debian/BOOTX64.CSV")
		run(t, "mdel", "-i", name, "::gap")
		run(t, "mcopy", "-i", name, filepath.Join(from, "big"), "::EFI/debian/a long name.efi")
		disk := bytes.NewReader(read(t, name))
		f, err := Open(disk, 0, disk.Size()).FAT()
		if err != nil {
			t.Fatalf("FAT%s: %v", bits, err)
		}
		if got, err := f.ReadFile("/efi/Debian/bootx64.csv", 1000); err != nil || !bytes.Equal(got, csv) {
			t.Errorf("FAT%s: %q, %v", bits, got, err)
		}
		if got, err := f.ReadFile("EFI/debian/a long name.efi", 1<<20); err != nil || !bytes.Equal(got, big) {
			t.Errorf("FAT%s: %d bytes of %d, %v", bits, len(got), len(big), err)
		}
		// It fills the gap that a deleted file has left, and goes on behind the next.
		extents, err := f.Locate("EFI/debian/a long name.efi")
		if err != nil || len(extents) > 2 || (bits != "32" && len(extents) != 2) || !bytes.Equal(gather(t, disk, extents), big) {
			t.Errorf("FAT%s: it does not lie at %v: %v", bits, extents, err)
		}
		if got, err := f.List("EFI"); err != nil || len(got) != 2 || got[0] != (Entry{"BOOT", true}) || got[1].Name != "debian" {
			t.Errorf("FAT%s: %v, %v", bits, got, err)
		}
		for _, path := range []string{"EFI/ubuntu", "EFI/debian/bootx64.csv/x", "nothing"} {
			if _, err := f.ReadFile(path, 10); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("FAT%s: %s: %v", bits, path, err)
			}
		}
	}
}
