package images

import (
	"context"
	"encoding/binary"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// systemDisk writes a disk of 2 GB that holds what is installed on this machine, each
// file aligned to 4096 bytes as in a file system, and free space between.
func systemDisk(b *testing.B, path string) {
	b.Helper()
	const size = 2 << 30
	disk, err := os.Create(path)
	if err != nil {
		b.Fatal(err)
	}
	defer disk.Close()
	sector := make([]byte, 512)
	sector[450], sector[510], sector[511] = 0x83, 0x55, 0xaa
	binary.LittleEndian.PutUint32(sector[454:], 2048)
	binary.LittleEndian.PutUint32(sector[458:], size/512-2048)
	if _, err := disk.Write(sector); err != nil {
		b.Fatal(err)
	}
	at := int64(1 << 20)
	err = filepath.WalkDir("/usr", func(name string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return nil // what this user may not read is left out
		}
		if at > size*3/4 {
			return fs.SkipAll
		}
		f, err := os.Open(name)
		if err != nil {
			return nil
		}
		defer f.Close()
		n, err := io.Copy(io.NewOffsetWriter(disk, at), io.LimitReader(f, 64<<20))
		at += (n + 4095) / 4096 * 4096
		if at%64 == 0 { // an occasional gap
			at += 64 << 10
		}
		return err
	})
	if err == nil {
		err = disk.Truncate(size)
	}
	if err != nil {
		b.Fatal(err)
	}
}

// processorTime is the CPU time used by this process and its reaped children.
func processorTime(b *testing.B) time.Duration {
	b.Helper()
	total := time.Duration(0)
	for _, who := range []int{unix.RUSAGE_SELF, unix.RUSAGE_CHILDREN} {
		var u unix.Rusage
		if err := unix.Getrusage(who, &u); err != nil {
			b.Fatal(err)
		}
		total += time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	return total
}

// importFile imports a file as it comes over HTTP: in order.
func importFile(b *testing.B, path string) string {
	b.Helper()
	s, err := OpenStore(b.TempDir(), StoreOptions{Reserve: 1})
	if err != nil {
		b.Fatal(err)
	}
	f, err := os.Open(path)
	if err != nil {
		b.Fatal(err)
	}
	defer f.Close()
	_, digest, err := s.Import(context.Background(), struct{ io.Reader }{f}, ImportOptions{})
	if err != nil {
		b.Fatal(err)
	}
	return digest
}

// BenchmarkImport compares importing a VM disk directly with qemu-img plus a raw import, in wall time
// and in CPU time, which is less sensitive to other load:
//
//	go test ./images -run '^$' -bench Import -benchtime 1x
func BenchmarkImport(b *testing.B) {
	testkit.Need(b, "qemu-img")
	dir := b.TempDir()
	raw := filepath.Join(dir, "disk.raw")
	systemDisk(b, raw)
	convert := func(args ...string) {
		b.Helper()
		if out, err := exec.Command("qemu-img", append([]string{"convert"}, args...)...).CombinedOutput(); err != nil {
			b.Fatalf("qemu-img: %v: %s", err, out)
		}
	}
	var digests []string
	measure := func(name string, do func(b *testing.B) string) {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(2 << 30)
			before := processorTime(b)
			for b.Loop() {
				digests = append(digests, do(b))
			}
			b.ReportMetric((processorTime(b)-before).Seconds()/float64(b.N), "cpu-s/op")
		})
	}
	for _, kind := range []struct {
		name string
		args []string
	}{
		{"zlib", []string{"-c"}},
		{"zstd", []string{"-c", "-o", "compression_type=zstd"}},
	} {
		packed := filepath.Join(dir, kind.name+".qcow2")
		convert(append(append([]string{"-f", "raw", "-O", "qcow2"}, kind.args...), raw, packed)...)
		measure(kind.name+"/qcow2", func(b *testing.B) string { return importFile(b, packed) })
		measure(kind.name+"/convert and raw", func(b *testing.B) string {
			out := filepath.Join(b.TempDir(), "converted.raw")
			convert("-O", "raw", packed, out)
			return importFile(b, out)
		})
	}
	for _, d := range digests {
		if d != digests[0] || !wire.IsDigest(d) {
			b.Errorf("the images differ: %v", digests)
			break
		}
	}
}
