package debian

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestParseControlReadsTheFirstParagraph(t *testing.T) {
	p := parseControl([]byte("Package: linux-image-amd64\nVersion: 6.1.1-1\nArchitecture: amd64\nDepends: linux-image-6.1.0-1-amd64 (= 6.1.1-1), x\n" +
		"Description: a kernel\n with: a colon\nSHA256: ABC\n\nPackage: other\nVersion: 2\n"))
	if p.Name != "linux-image-amd64" || p.Version != "6.1.1-1" || p.Architecture != "amd64" || p.SHA256 != "abc" || !strings.HasPrefix(p.Depends, "linux-image-6.1.0-1-amd64 ") {
		t.Errorf("%+v", p)
	}
}

func FuzzParseControl(f *testing.F) {
	f.Add([]byte("Package: a\nVersion: 1\n\nPackage: b\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if p := parseControl(data); strings.ContainsAny(p.Name+p.Version, "\n") {
			t.Errorf("%+v holds a line end", p)
		}
	})
}

func TestCheckSumFindsADifference(t *testing.T) {
	path := filepath.Join(t.TempDir(), "x.deb")
	if err := os.WriteFile(path, []byte("abc"), 0o644); err != nil {
		t.Fatal(err)
	}
	const abc = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
	if err := checkSum(path, abc); err != nil {
		t.Error(err)
	}
	if err := checkSum(path, strings.Repeat("0", 64)); err == nil {
		t.Error("other bytes were taken")
	}
}

func TestStoreChecksEachPackageOfADownload(t *testing.T) {
	testkit.Need(t, "dpkg-deb")
	work := t.TempDir()
	const build = `for name in lib lib2; do
		mkdir -p $name/DEBIAN; chmod 755 $name/DEBIAN; touch $name/$name.so
		printf 'Package: %s\nVersion: 1\nArchitecture: all\nMaintainer: nobody\nDescription: test\n' $name >$name/DEBIAN/control
		dpkg-deb -Znone --build $name ${name}_1_all.deb
	done`
	if _, err := run(t.Context(), work, "sh", "-ec", build); err != nil {
		t.Fatal(err)
	}
	sum, err := sumOf(filepath.Join(work, "lib_1_all.deb"))
	if err != nil {
		t.Fatal(err)
	}
	c := Cache{Dir: t.TempDir()}
	for name, matches := range map[string]bool{"lib": true, "lib2": false} {
		p := Package{Name: name, SHA256: sum}
		err := c.store(t.Context(), work, p)
		_, missing := os.Stat(filepath.Join(c.treeOf(p), name+".so"))
		if (err == nil) != matches || (missing == nil) != matches {
			t.Errorf("%s: got the errors %v and %v, want it stored: %t", name, err, missing, matches)
		}
	}
}

func TestTwoProcessesCanCacheTheSamePackage(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "lib")
	for _, process := range []string{"first", "second"} {
		tree := t.TempDir()
		if err := os.WriteFile(filepath.Join(tree, "lib.so"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := publish(tree, dir); err != nil {
			t.Errorf("the %s process: %v", process, err)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "lib.so")); err != nil {
		t.Error(err)
	}
}
