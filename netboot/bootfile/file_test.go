package bootfile

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/klauspost/compress/zstd"

	"github.com/lpmos/lpmos/netboot/internal/limits"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// bootFiles are one long file and one short.
func bootFiles(t *testing.T) (*Files, []byte) {
	t.Helper()
	long := bytes.Repeat([]byte("initrd"), limits.TurnBytes/6+1)
	fsys := imageWithout()
	fsys[pxe.FileInitrd] = &fstest.MapFile{Data: long}
	f, err := LoadFiles(fsys)
	if err != nil {
		t.Fatal(err)
	}
	return f, long
}

// read reads a boot file as it would be sent, and reports whether the kernel could send it.
func read(t *testing.T, f *Files, name string) (content []byte, onDisk bool) {
	t.Helper()
	one, ok := f.Find(name)
	if !ok {
		t.Fatalf("there is no %s", name)
	}
	r, done := one.Content()
	defer done()
	_, onDisk = r.(*os.File)
	content, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return content, onDisk
}

func TestLongBootFilesAreKeptForSending(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "boot")
	names := func() (all []string) {
		entries, err := os.ReadDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			all = append(all, e.Name())
		}
		return all
	}
	f, long := bootFiles(t)
	check := func(when string) {
		t.Helper()
		if b, onDisk := read(t, f, pxe.FileInitrd); !onDisk || !bytes.Equal(b, long) {
			t.Errorf("%s: %d bytes of the initrd, on the disk: %v", when, len(b), onDisk)
		}
		if b, onDisk := read(t, f, pxe.LoaderBIOS); onDisk || !bytes.Equal(b, imageWithout()[pxe.LoaderBIOS].Data) {
			t.Errorf("%s: %d bytes of a loader, on the disk: %v", when, len(b), onDisk)
		}
		if n := names(); len(n) != 1 || `"`+n[0]+`"` != f.ByName[pxe.FileInitrd].ETag {
			t.Errorf("%s: the directory holds %v", when, n)
		}
	}
	if err := f.Spool(dir); err != nil {
		t.Fatal(err)
	}
	check("at first")

	// Broken copies and leftovers of another version are not sent.
	copied := filepath.Join(dir, names()[0])
	if err := os.WriteFile(copied, []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, left := range []string{strings.Repeat("ab", 32), NewCopy + "123"} {
		if err := os.WriteFile(filepath.Join(dir, left), []byte("old"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	f, _ = bootFiles(t)
	if err := f.Spool(dir); err != nil {
		t.Fatal(err)
	}
	check("after a copy was damaged")

	// A good copy stays as it is.
	before, err := os.Stat(copied)
	if err != nil {
		t.Fatal(err)
	}
	f, _ = bootFiles(t)
	if err := f.Spool(dir); err != nil {
		t.Fatal(err)
	}
	check("at the next start")
	if after, err := os.Stat(copied); err != nil || !os.SameFile(before, after) {
		t.Errorf("a good copy was written anew: %v", err)
	}

	// If the copy is deleted, it is sent from memory.
	if err := os.Remove(copied); err != nil {
		t.Fatal(err)
	}
	if b, onDisk := read(t, f, pxe.FileInitrd); onDisk || !bytes.Equal(b, long) {
		t.Errorf("without its copy: %d bytes, on the disk: %v", len(b), onDisk)
	}
}

func TestBootFilesAreSentFromMemoryWhereNoneCanBeKept(t *testing.T) {
	t.Parallel()
	f, long := bootFiles(t)
	taken := filepath.Join(t.TempDir(), "boot")
	if err := os.WriteFile(taken, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := f.Spool(taken); err == nil {
		t.Error("a directory that is a file is taken")
	}
	if b, onDisk := read(t, f, pxe.FileInitrd); onDisk || !bytes.Equal(b, long) {
		t.Errorf("%d bytes, on the disk: %v", len(b), onDisk)
	}
}

// A file embedded compressed behaves like any other, with or without a copy on disk.
func TestAPackedBootFile(t *testing.T) {
	t.Parallel()
	kernel := bytes.Repeat([]byte("kernel for arm64"), limits.TurnBytes/8)
	zw, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	fsys := imageWithout(pxe.FileKernelARM64)
	fsys[pxe.FileKernelARM64+packedSuffix] = &fstest.MapFile{Data: zw.EncodeAll(kernel, nil)}
	plain := imageWithout()
	plain[pxe.FileKernelARM64] = &fstest.MapFile{Data: kernel}
	want, err := LoadFiles(plain)
	if err != nil {
		t.Fatal(err)
	}
	for _, kept := range []bool{false, true, true} {
		f, err := LoadFiles(fsys)
		if err != nil {
			t.Fatal(err)
		}
		if !f.HasAgent("arm64") {
			t.Fatal("it is not found")
		}
		if kept {
			if err := f.Spool(filepath.Join(t.TempDir(), "boot")); err != nil {
				t.Fatal(err)
			}
		}
		if b, onDisk := read(t, f, pxe.FileKernelARM64); onDisk != kept || !bytes.Equal(b, kernel) {
			t.Errorf("%d bytes, on the disk: %v; want %d, %v", len(b), onDisk, len(kernel), kept)
		}
		one, _ := f.Find(pxe.FileKernelARM64)
		if one.ETag != want.ByName[pxe.FileKernelARM64].ETag || one.Size != int64(len(kernel)) {
			t.Errorf("it has %d bytes and the tag %s", one.Size, one.ETag)
		}
		part := make([]byte, 16)
		if n, err := one.Reader().ReadAt(part, 32); n != 16 || err != nil || string(part) != "kernel for arm64" {
			t.Errorf("a part of it is %q, %v", part[:n], err)
		}
		if _, inMemory := one.ReaderAt.(*zstdFile); inMemory == kept {
			t.Errorf("it is read from memory: %v", inMemory)
		}
	}
	// A damaged file is not served.
	fsys[pxe.FileKernelARM64+packedSuffix] = &fstest.MapFile{Data: []byte("no zstd at all")}
	if _, err := LoadFiles(fsys); err == nil || !strings.Contains(err.Error(), pxe.FileKernelARM64) {
		t.Errorf("a damaged one is taken: %v", err)
	}
}

// imageWithout returns a boot image of tiny files, without those named.
func imageWithout(names ...string) fstest.MapFS {
	fsys := fstest.MapFS{}
	for _, name := range []string{pxe.LoaderBIOS, pxe.LoaderUEFI, pxe.LoaderUEFIAll, pxe.LoaderShim, pxe.LoaderGRUB,
		pxe.FileKernel, pxe.FileInitrd, pxe.FileKernelARM64, pxe.FileInitrdARM64} {
		fsys[name] = &fstest.MapFile{Data: []byte(name)}
	}
	for _, name := range names {
		delete(fsys, name)
	}
	return fsys
}
