package netboot

import (
	"bytes"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/lpmos/lpmos/netboot/internal/limits"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// bootFiles are one long file and one short.
func bootFiles(t *testing.T) (*Files, []byte) {
	t.Helper()
	long := bytes.Repeat([]byte("initrd"), limits.TurnBytes/6+1)
	fsys := testFilesWithout()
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
	one, ok := f.find(name)
	if !ok {
		t.Fatalf("there is no %s", name)
	}
	r, done := one.content()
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
		if b, onDisk := read(t, f, pxe.LoaderBIOS); onDisk || !bytes.Equal(b, testFiles[pxe.LoaderBIOS].Data) {
			t.Errorf("%s: %d bytes of a loader, on the disk: %v", when, len(b), onDisk)
		}
		if n := names(); len(n) != 1 || `"`+n[0]+`"` != f.byName[pxe.FileInitrd].etag {
			t.Errorf("%s: the directory holds %v", when, n)
		}
	}
	if err := f.spool(dir); err != nil {
		t.Fatal(err)
	}
	check("at first")

	// Broken copies and leftovers of another version are not sent.
	copied := filepath.Join(dir, names()[0])
	if err := os.WriteFile(copied, []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, left := range []string{strings.Repeat("ab", 32), newCopy + "123"} {
		if err := os.WriteFile(filepath.Join(dir, left), []byte("old"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	f, _ = bootFiles(t)
	if err := f.spool(dir); err != nil {
		t.Fatal(err)
	}
	check("after a copy was damaged")

	// A good copy stays as it is.
	before, err := os.Stat(copied)
	if err != nil {
		t.Fatal(err)
	}
	f, _ = bootFiles(t)
	if err := f.spool(dir); err != nil {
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
	if err := f.spool(taken); err == nil {
		t.Error("a directory that is a file is taken")
	}
	if b, onDisk := read(t, f, pxe.FileInitrd); onDisk || !bytes.Equal(b, long) {
		t.Errorf("%d bytes, on the disk: %v", len(b), onDisk)
	}
}

// The boot image of an earlier release lacks the iPXE of 2019, which is no error.
func TestTheIPXEOf2019IsServedIfPresent(t *testing.T) {
	t.Parallel()
	for _, name := range []string{pxe.LoaderBIOS2019, pxe.LoaderUEFI2019} {
		for _, present := range []bool{true, false} {
			fsys := testFilesWithout(name)
			if present {
				fsys[name] = &fstest.MapFile{Data: []byte("iPXE")}
			}
			files, err := LoadFiles(fsys)
			if err != nil {
				t.Fatal(err)
			}
			_, overHTTP := files.find(pxe.BootPath + name)
			_, _, overTFTP := (&tftpFiles{files: files}).find(name, netip.Addr{})
			if overHTTP != present || overTFTP != present {
				t.Errorf("%s: served over HTTP %v and over TFTP %v, want %v", name, overHTTP, overTFTP, present)
			}
		}
	}
}
