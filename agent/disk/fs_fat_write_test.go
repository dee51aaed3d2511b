package disk

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Third-party tools can read what MakeFAT writes.
func TestFATIsReadByOthers(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("a long name, ", 19) + "end"
	big := make([]byte, 300_001)
	_, _ = rand.NewChaCha8([32]byte{5}).Read(big)
	files := []File{
		{"meta-data", []byte("instance-id: x\n"), ""},
		{"empty", nil, ""},
		{"exactly 13 ch", []byte("13"), ""},
		{"Grüße 世界.txt", []byte("unicode"), ""},
		{long, []byte("long"), ""},
		{"big", big, ""},
		{"lpmos.json", []byte("{}"), ""},
	}
	for _, c := range []struct{ size, sector int }{
		{4 * mib, 512}, {4 * mib, 4096}, {mib, 512}, {8 * mib, 512}, {32 * mib, 512}, {32 * mib, 4096}, {130 * mib, 512},
	} {
		vol, err := MakeFAT(c.size, c.sector, 2048, "cidata", 0x12345678, files)
		if err != nil {
			t.Fatalf("%v: %v", c, err)
		}
		path := filepath.Join(t.TempDir(), "fat")
		if err := os.WriteFile(path, vol, 0o600); err != nil {
			t.Fatal(err)
		}
		if out := run(t, "fsck.fat", "-n", "-v", path); strings.Contains(out, "Difference") {
			t.Errorf("%v: fsck.fat says\n%s", c, out)
		}
		if out := run(t, "mdir", "-i", path, "::"); !strings.Contains(out, "Volume in drive : is cidata") {
			t.Errorf("%v: mdir says\n%s", c, out)
		}
		for _, f := range files {
			if got := run(t, "mtype", "-i", path, "::"+f.Name); got != string(f.Data) {
				t.Errorf("%v: %s has %d bytes, want %d", c, f.Name, len(got), len(f.Data))
			}
		}
		if out := run(t, "mdir", "-i", path, "-b", "::"); !strings.Contains(out, long) {
			t.Errorf("%v: the long name is lost:\n%s", c, out)
		}
	}
}

func TestFATRefuses(t *testing.T) {
	var many []File
	for i := range 70 {
		many = append(many, File{Name: fmt.Sprint(i)})
	}
	for _, c := range []struct {
		name  string
		files []File
	}{
		{"too many bytes", []File{{"a", make([]byte, 3*mib), ""}, {"b", make([]byte, 2*mib), ""}}},
		{"too many files", many},
		{"no name", []File{{"", nil, ""}}},
		{"a path", []File{{"a/b", nil, ""}}},
		{"an endless name", []File{{strings.Repeat("x", 256), nil, ""}}},
	} {
		if _, err := MakeFAT(4*mib, 512, 0, "X", 1, c.files); err == nil {
			t.Errorf("%s: no error", c.name)
		}
	}
	if _, err := MakeFAT(4096, 512, 0, "X", 1, nil); err == nil {
		t.Error("a volume without room for its own tables is made")
	}
}

func FuzzMakeFAT(f *testing.F) {
	f.Add("user-data", []byte("x"), uint8(0))
	f.Fuzz(func(t *testing.T, name string, data []byte, sector uint8) {
		size := 512
		if sector%2 == 1 {
			size = 4096
		}
		a, err := MakeFAT(mib, size, 0, name, 1, []File{{name, data, ""}, {name, data, ""}})
		if err == nil && len(data) > 0 && bytes.Count(a, data) < 2 {
			t.Error("the data is not on the volume twice")
		}
	})
}
