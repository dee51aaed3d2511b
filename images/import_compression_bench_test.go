package images

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/lpmos/lpmos/images/internal/codec"
)

// BenchmarkImportXz imports a disk packed with xz, and has the xz tool unpack the same file
// to nothing. It prints the seconds of both and how they compare. XZ_IMAGE names a file
// to take in place of a small one of its own:
//
//	XZ_IMAGE=$PWD/disk.raw.xz go test ./images -run '^$' -bench ImportXz -benchtime 3x
func BenchmarkImportXz(b *testing.B) {
	file := os.Getenv("XZ_IMAGE")
	if file == "" {
		file = filepath.Join(b.TempDir(), "disk.raw.xz")
		program, err := os.ReadFile(os.Args[0])
		if err != nil {
			b.Fatal(err)
		}
		disk := append(diskImage(1<<20, 1), program...)
		if err := os.WriteFile(file, pack(b, codec.Xz, disk), 0o600); err != nil {
			b.Fatal(err)
		}
	}
	var ours, theirs time.Duration
	for b.Loop() {
		s, err := OpenStore(b.TempDir(), StoreOptions{FreeSpace: func(string) (uint64, error) { return 1 << 40, nil }})
		if err != nil {
			b.Fatal(err)
		}
		f, err := os.Open(file)
		if err != nil {
			b.Fatal(err)
		}
		start := time.Now()
		_, _, err = s.Import(b.Context(), f, ImportOptions{})
		ours += time.Since(start)
		f.Close()
		if err != nil {
			b.Fatal(err)
		}
		start = time.Now()
		if err := exec.Command("xz", "-dc", file).Run(); err != nil { // its output goes to the null device
			b.Fatal(err)
		}
		theirs += time.Since(start)
	}
	b.ReportMetric(ours.Seconds()/float64(b.N), "import-s")
	b.ReportMetric(theirs.Seconds()/float64(b.N), "xz-s")
	b.ReportMetric(ours.Seconds()/theirs.Seconds(), "import/xz")
}
