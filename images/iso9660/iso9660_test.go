package iso9660

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// burn has xorriso make an image of files, as distributions do.
func burn(t testing.TB, files map[string]string, links map[string]string, args ...string) []byte {
	t.Helper()
	return burnWith(t, []string{"xorriso", "-as", "mkisofs"}, files, links, args...)
}

func burnWith(t testing.TB, tool []string, files map[string]string, links map[string]string, args ...string) []byte {
	t.Helper()
	testkit.Need(t, tool[0])
	dir := t.TempDir()
	tree, out := filepath.Join(dir, "tree"), filepath.Join(dir, "out.iso")
	for name, text := range files {
		path := filepath.Join(tree, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for name, to := range links {
		if err := os.Symlink(to, filepath.Join(tree, name)); err != nil {
			t.Fatal(err)
		}
	}
	command := append(append(tool[1:len(tool):len(tool)], "-quiet", "-V", "TEST 1", "-no-pad", "-o", out), args...)
	if said, err := exec.Command(tool[0], append(command, tree)...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, said)
	}
	b, err := os.ReadFile(out)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func open(t *testing.T, b []byte) *Image {
	t.Helper()
	i, err := Open(bytes.NewReader(b), int64(len(b)))
	if err != nil {
		t.Fatal(err)
	}
	return i
}

var (
	long  = "libstdc++6_12.2.0-14+deb12u1_with-a-name-that-no-standard-of-1988-would-take_amd64.deb"
	deep  = "a/b/c/d/e/f/g/h/i/j/k/file.txt"
	files = map[string]string{
		".disk/info": "Debian", ".treeinfo": "[general]", "README.txt": strings.Repeat("0123456789", 1000),
		"pool/" + long: "package", deep: "deep", "dists/bookworm/Release": "Suite: stable", "empty": "",
	}
	links = map[string]string{"debian": ".", "dists/stable": "bookworm", "here": "/pool", "loop": "loop", "up": "dists/../README.txt"}
)

func TestFilesAreFoundByTheirNames(t *testing.T) {
	t.Parallel()
	writer := []string{"xorriso", "-as", "mkisofs"}
	for _, c := range []struct {
		how   string
		tool  []string
		args  []string
		links bool
		long  bool
	}{
		{"rock ridge", writer, []string{"-r"}, true, true},
		{"rock ridge and joliet", writer, []string{"-r", "-J", "-joliet-long"}, true, true},
		{"joliet", writer, []string{"--norock", "-J", "-joliet-long"}, false, false},
		{"plain", writer, []string{"--norock", "-iso-level", "3"}, false, false},
		{"deep folders that lie elsewhere", []string{"genisoimage"}, []string{"-r", "-J", "-joliet-long"}, true, true},
	} {
		t.Run(c.how, func(t *testing.T) {
			t.Parallel()
			i := open(t, burnWith(t, c.tool, files, links, c.args...))
			if i.Volume() != "TEST 1" {
				t.Errorf("its label is %q", i.Volume())
			}
			want := map[string]string{"/README.txt": files["README.txt"], "dists/bookworm/Release": "Suite: stable", "//dists/./x/../bookworm/Release": "Suite: stable", "empty": ""}
			if c.long {
				want["pool/"+long], want[deep] = "package", "deep"
				want[".disk/info"], want[".treeinfo"] = "Debian", "[general]"
			}
			if c.links {
				want["debian/dists/stable/Release"], want["here/"+long], want["up"] = "Suite: stable", "package", files["README.txt"]
			}
			for name, text := range want {
				b, err := i.ReadFile(name, 1<<20)
				if err != nil || string(b) != text {
					t.Errorf("%s: %q, %v", name, clip(b), err)
				}
			}
			for _, name := range []string{"none", "README.txt/x", "dists", "", "/", "..", "loop", "pool/none"} {
				if _, err := i.Open(name); !errors.Is(err, fs.ErrNotExist) {
					t.Errorf("%q: %v", name, err)
				}
			}
			if !i.Has("dists") || i.Has("nothing") {
				t.Error("it does not know what it has")
			}
		})
	}
}

func clip(b []byte) []byte { return b[:min(len(b), 40)] }

func TestAFileIsReadInParts(t *testing.T) {
	t.Parallel()
	f, err := open(t, burn(t, files, nil, "-r")).Open("README.txt")
	if err != nil {
		t.Fatal(err)
	}
	b := make([]byte, 10)
	if n, err := f.ReadAt(b, 5005); n != 10 || err != nil || string(b) != "5678901234" {
		t.Errorf("%d %v %q", n, err, b)
	}
	if n, err := f.ReadAt(b, f.Size()-3); n != 3 || err != io.EOF || string(b[:3]) != "789" {
		t.Errorf("at its end: %d %v %q", n, err, b[:3])
	}
	if n, err := f.ReadAt(b, f.Size()); n != 0 || err != io.EOF {
		t.Errorf("behind its end: %d %v", n, err)
	}
	// Files of more than 4 GiB have several records.
	whole, _, err := Join(Text("abc"), Text(""), Text("defg"))
	if err != nil {
		t.Fatal(err)
	}
	for at := range 8 {
		got, err := io.ReadAll(io.NewSectionReader(whole, int64(at), 99))
		if err != nil || string(got) != "abcdefg"[min(at, 7):] {
			t.Errorf("from %d: %q, %v", at, got, err)
		}
	}
}

func TestWhatIsNoISOIsRefused(t *testing.T) {
	t.Parallel()
	sector := func(kind string) []byte {
		return append(append([]byte{0}, kind...), make([]byte, sectorBytes-1-len(kind))...)
	}
	udf := append(make([]byte, firstVolume*sectorBytes), bytes.Join([][]byte{sector("BEA01"), sector("NSR02"), sector("TEA01")}, nil)...)
	good := burn(t, map[string]string{"README.TXT": "This disc contains a UDF file system"}, nil, "--norock")
	bridge := bytes.Clone(good)
	copy(bridge[(firstVolume+1)*sectorBytes:], sector("NSR02")) // in place of the end of the list
	for name, c := range map[string]struct {
		b    []byte
		want error
	}{
		"nothing":      {nil, ErrNotISO},
		"text":         {[]byte("#!/bin/sh\n"), ErrNotISO},
		"zeros":        {make([]byte, 1<<20), ErrNotISO},
		"udf alone":    {udf, ErrUDF},
		"a udf's note": {bridge, ErrUDF},
	} {
		if _, err := Open(bytes.NewReader(c.b), int64(len(c.b))); !errors.Is(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
	// A truncated download is reported as such for the missing files.
	b := burn(t, files, nil, "-r")
	i := open(t, b[:len(b)-8*sectorBytes])
	if _, err := i.ReadFile("README.txt", 1<<20); err == nil || !strings.Contains(err.Error(), "truncated") {
		t.Errorf("of a file that was cut off: %v", err)
	}
}

// An extended image has both the new and the original files, for Linux and for us.
func TestFilesAreAdded(t *testing.T) {
	t.Parallel()
	more := map[string]string{"answer.toml": "[global]\n", "auto-installer-mode.toml": "mode = \"iso\"\n", "long": strings.Repeat("x", 5000), "nothing": ""}
	var added []Added
	for name, text := range more {
		added = append(added, Added{name, text})
	}
	crowded := maps.Clone(files)
	for n := range 40 { // with and without room in the root directory's last sector
		crowded[fmt.Sprintf("file-%02d", n)] = "x"
		if n < 30 {
			continue
		}
		i := open(t, burn(t, crowded, links, "-r"))
		r, size, err := i.With(added)
		if err != nil {
			t.Fatal(err)
		}
		b, err := io.ReadAll(io.NewSectionReader(r, 0, size))
		if err != nil || int64(len(b)) != size || size%sectorBytes != 0 {
			t.Fatalf("%d bytes of %d, %v", len(b), size, err)
		}
		i = open(t, b)
		for _, want := range []map[string]string{more, {deep: "deep", "file-00": "x", "debian/.disk/info": "Debian"}} {
			for name, text := range want {
				if got, err := i.ReadFile(name, 1<<20); err != nil || string(got) != text {
					t.Errorf("with %d files %s: %q, %v", n, name, clip(got), err)
				}
			}
		}
		if n == 30 {
			out := filepath.Join(t.TempDir(), "with.iso")
			if err := os.WriteFile(out, b, 0o644); err != nil {
				t.Fatal(err)
			}
			said, err := exec.Command("xorriso", "-indev", out, "-find", "/answer.toml", "-exec", "lsdl").CombinedOutput()
			if err != nil || !strings.Contains(string(said), " 9 ") {
				t.Errorf("xorriso says %v\n%s", err, said)
			}
		}
	}
	if _, _, err := open(t, burn(t, files, nil, "--norock", "-J")).With(added); err == nil {
		t.Error("files are added to an image without POSIX names")
	}
}

// FuzzOpen: any image is read quickly in little memory, and no file has bytes from outside the image.
// Each input is a good image with one change.
func FuzzOpen(f *testing.F) {
	var good [][]byte
	for _, args := range [][]string{{"-r"}, {"--norock", "-J"}} {
		good = append(good, burn(f, files, links, args...))
	}
	f.Add(uint32(firstVolume*sectorBytes+156+10), []byte{0xff, 0xff}, "README.txt")
	f.Add(uint32(0), []byte{}, "debian/"+deep)
	f.Fuzz(func(t *testing.T, at uint32, change []byte, name string) {
		for _, image := range good {
			b := bytes.Clone(image)
			copy(b[int(at)%len(b):], change)
			i, err := Open(bytes.NewReader(b), int64(len(b)))
			if err != nil {
				continue
			}
			file, err := i.Open(name)
			if err != nil {
				continue
			}
			if _, err := io.CopyN(io.Discard, io.NewSectionReader(file, 0, file.Size()), 1<<20); err != nil && err != io.EOF {
				t.Fatalf("%q cannot be read: %v", name, err)
			}
		}
	})
}
