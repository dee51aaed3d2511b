package images

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/diskfile"
	"github.com/lpmos/lpmos/images/internal/codec"
)

// fileWithHoles writes only those blocks of content that are not zeros.
func fileWithHoles(t *testing.T, content []byte) *os.File {
	f, err := os.Create(filepath.Join(t.TempDir(), "disk"))
	check(t, err)
	t.Cleanup(func() { _ = f.Close() })
	check(t, f.Truncate(int64(len(content))))
	for off := 0; off < len(content); off += 4096 {
		if block := content[off:min(off+4096, len(content))]; !isZero(block) {
			_, err := f.WriteAt(block, int64(off))
			check(t, err)
		}
	}
	return f
}

type countedReads struct {
	io.ReaderAt
	bytes int
}

func (c *countedReads) ReadAt(p []byte, off int64) (int, error) {
	c.bytes += len(p)
	return c.ReaderAt.ReadAt(p, off)
}

func TestARawFileHasTheDigestOfItsImport(t *testing.T) {
	t.Parallel()
	const size = 10*wire.ChunkBytes + 4096
	for _, sector := range []int64{512, 4096} {
		f := fileWithHoles(t, make([]byte, size))
		check(t, disk.WriteGPT(f, size, sector, disk.MakeGUID("disk"), nil, []disk.Partition{
			{Kind: disk.TypeLinux, Unique: disk.MakeGUID("1"), Start: 1 << 20, Size: 1 << 20}}))
		_, err := f.WriteAt([]byte("across two clusters"), 3*wire.ChunkBytes+diskfile.ClusterBytes-5)
		check(t, err)
		_, err = f.WriteAt(make([]byte, 4096), 6*wire.ChunkBytes) // zeros that are no hole
		check(t, err)
		content, err := os.ReadFile(f.Name())
		check(t, err)
		_, want := mustImport(t, openStore(t, t.TempDir()), content)

		raw := ExamineRaw(f)
		if raw == nil {
			t.Fatalf("a disk with sectors of %d bytes is not taken for a raw disk", sector)
		}
		reads := &countedReads{ReaderAt: f}
		got, err := raw.Digest(reads)
		if err != nil || got != want {
			t.Errorf("got the digest %s (%v), want %s", got, err, want)
		}
		if most := 4*wire.ChunkBytes + 4096; runtime.GOOS == "linux" && reads.bytes > most {
			t.Errorf("read %d bytes, want at most %d", reads.bytes, most)
		}
		raw.Clusters = dataClusters(seekerFunc(func(int64) (int64, error) { return 0, syscall.EINVAL }), size)
		if got, err = raw.Digest(f); err != nil || got != want {
			t.Errorf("without holes, got the digest %s (%v), want %s", got, err, want)
		}
		check(t, f.Truncate(size/2))
		if _, err = raw.Digest(f); err == nil {
			t.Error("a file that has shrunk has a digest")
		}
	}
}

func TestOnlyWhatIsStoredByteForByteIsARawFile(t *testing.T) {
	t.Parallel()
	raw := diskImage(2<<20, 1)
	if ExamineRaw(fileWithHoles(t, raw)) == nil {
		t.Fatal("a raw disk is not recognized")
	}
	with := func(at int, magic string) []byte {
		changed := bytes.Clone(raw)
		copy(changed[at:], magic)
		return changed
	}
	for name, content := range map[string][]byte{
		"a fixed VHD":          fixedVHD(bytes.Clone(raw)),
		"a partial sector":     append(bytes.Clone(raw), 1),
		"a truncated disk":     raw[:512],
		"less than a sector":   raw[:100],
		"no partition table":   with(510, "\x00\x00"),
		"compressed":           pack(t, codec.Gzip, raw),
		"a qcow2's magic":      with(0, "QFI\xfb"),
		"a zstd frame's magic": with(0, "\x28\xb5\x2f\xfd"),
		"a skippable frame":    with(0, "\x50\x2a\x4d\x18"),
		"a tar's magic":        with(257, "ustar"),
		"a zip's magic":        with(0, "PK\x03\x04"),
		"a hybrid ISO":         with(32769, "CD001"),
	} {
		if ExamineRaw(fileWithHoles(t, content)) != nil {
			t.Errorf("%s is taken for a raw disk", name)
		}
	}
}

type seekerFunc func(off int64) (int64, error)

func (s seekerFunc) Seek(off int64, _ int) (int64, error) { return s(off) }

func TestAClusterIsDataUnlessItIsKnownToBeAHole(t *testing.T) {
	t.Parallel()
	const cluster = diskfile.ClusterBytes
	for name, seek := range map[string]seekerFunc{
		"everything is reported as data": func(off int64) (int64, error) { return off, nil },
		"SEEK_DATA is not supported":     func(int64) (int64, error) { return 0, syscall.EINVAL },
		"SEEK_DATA does not move":        func(int64) (int64, error) { return 0, nil },
	} {
		if got, want := dataClusters(seek, 2*cluster+512), []int64{0, cluster, 2 * cluster}; !slices.Equal(got, want) {
			t.Errorf("%s: got the clusters %d, want %d", name, got, want)
		}
	}
}
