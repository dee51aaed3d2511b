package shared

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/ui/api/osname"
)

// TestVendorsFileNames reads what becomes of names as vendors publish them and as people
// write them; the dashboard's own test reads the same file.
func TestVendorsFileNames(t *testing.T) {
	t.Parallel()
	b, err := os.ReadFile("../../static/test/fixtures/image-names.json")
	if err != nil {
		t.Fatal(err)
	}
	var files []struct{ File, Name, OS, Version string }
	if err := json.Unmarshal(b, &files); err != nil || len(files) < 20 {
		t.Fatal(len(files), err)
	}
	for _, c := range files {
		name := ImageName(c.File)
		if name != c.Name || !plain.ValidName(name) {
			t.Errorf("%s becomes %q, want %q", c.File, name, c.Name)
		}
		if s := osname.SystemOf(name); s != (osname.KnownSystem{Name: c.OS, Version: c.Version}) {
			t.Errorf("%s is %+v, want %s %s", name, s, c.OS, c.Version)
		}
	}
	for _, none := range []string{"", "/", ".raw", "---", "https://h.example/", "https://h.example", "日本.img"} {
		if name := ImageName(none); name != "" {
			t.Errorf("%q becomes %q", none, name)
		}
	}
}

func FuzzImageName(f *testing.F) {
	for _, seed := range []string{"Rocky-9.latest.x86_64.qcow2", "https://h/a%2fb.img?x", "\xff.raw", "ol9u8", "...tar.gz", "sles15-sp", "9"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, from string) {
		name := ImageName(from)
		if name == "" {
			return
		}
		if !plain.ValidName(name) {
			t.Fatalf("%q becomes %q", from, name)
		}
		if s := osname.SystemOf(name); s.Name == "" && name[0] != '-' {
			t.Fatalf("%q is of no system", name)
		}
	})
}
