package images

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/internal/codec"
	"github.com/lpmos/lpmos/images/internal/inspect"
)

func TestImportAcceptsEachPacking(t *testing.T) {
	raw := diskImage(2*wire.ChunkBytes+8192, 3)
	for _, kind := range []codec.Kind{codec.None, codec.Gzip, codec.Xz, codec.Zstd} {
		t.Run(string(kind), func(t *testing.T) {
			s := openStore(t, t.TempDir())
			file := pack(t, kind, raw)
			for _, sum := range []string{"", sha(raw), strings.ToUpper(sha(file))} {
				var last ImportProgress
				m, digest, err := s.Import(context.Background(), iotest.HalfReader(bytes.NewReader(file)), ImportOptions{
					SHA256: sum, FileBytes: uint64(len(file)),
					Progress: func(p ImportProgress) { last = p },
				})
				if err != nil {
					t.Fatal(err)
				}
				if digest != m.Digest() || m.Chunks[1] != "" || !bytes.Equal(readBack(t, s, m), raw) {
					t.Error("the image is not what was imported")
				}
				if last.RawBytes != uint64(len(raw)) || last.FileRead != uint64(len(file)) {
					t.Errorf("last progress %+v of %d and %d", last, len(file), len(raw))
				}
			}
		})
	}
}

func TestImportReadsGPT(t *testing.T) {
	const size = 2 * wire.ChunkBytes
	for _, sector := range []int{512, 4096} {
		s := openStore(t, t.TempDir())
		m, _ := mustImport(t, s, gptImage(size, sector, uint64(size/sector-1)))
		if m.SectorBytes != sector {
			t.Errorf("sector size %d, want %d", m.SectorBytes, sector)
		}
	}
}

func TestImportRefuses(t *testing.T) {
	good := diskImage(2*wire.ChunkBytes+8192, 3)
	at := func(offset int, magic string) []byte {
		b := make([]byte, 64<<10)
		copy(b[offset:], magic)
		return b
	}
	fat := bytes.Clone(good)
	copy(fat[440:510], bytes.Repeat([]byte("Non-system disk"), 5))
	gz := pack(t, codec.Gzip, good)
	zst := pack(t, codec.Zstd, good)
	lz := pack(t, codec.Lz4, good)
	bigXz := withLargestDictionary(pack(t, codec.Xz, good))
	for _, tt := range []struct {
		name, want string
		file       []byte
		opts       ImportOptions
	}{
		{"nothing", "the file is empty", nil, ImportOptions{}},
		{"zeros", "no partition table: not a bootable disk image", make([]byte, 1<<20), ImportOptions{}},
		{"text", `plain text, not a disk image; it starts with "hello`, []byte(strings.Repeat("hello ", 1000)), ImportOptions{}},
		{"boot sector without partitions", "no partition table", fat, ImportOptions{}},
		{"qcow2", "a damaged qcow2 image", at(0, "QFI\xfb\x00\x00\x00\x03"), ImportOptions{}},
		{"VMDK", "VMDK", at(0, "KDMV"), ImportOptions{}},
		{"VDI", "VDI", at(0x40, "\x7f\x10\xda\xbe"), ImportOptions{}},
		{"tar", "the tar data is corrupt", at(257, "ustar\x0000"), ImportOptions{}},
		{"tar in gzip", "the tar data is corrupt", pack(t, codec.Gzip, at(257, "ustar  ")), ImportOptions{}},
		{"gzip in gzip six times", "more than 5 nested layers", again(t, codec.Gzip, gz, 5), ImportOptions{}},
		{"zip", "the zip data is corrupt", at(0, "PK\x03\x04"), ImportOptions{}},
		{"web page", "web page", at(0, "<!DOCTYPE html>"), ImportOptions{}},
		{"ISO", "profile add NAME --from-iso FILE", at(32769, "CD001"), ImportOptions{}},
		{"GPT missing", "no GPT header", append(gptImage(1<<20, 512, 0)[:512], make([]byte, 1<<20)...), ImportOptions{}},
		{"GPT cut short", "truncated", gptImage(1<<20, 512, 2048), ImportOptions{}},
		{"GPT too large", "exceeds the limit", gptImage(1<<20, 512, 1<<63), ImportOptions{}},
		{"raw cut short", "truncated", good[:len(good)-512], ImportOptions{}},
		{"gzip cut short", "corrupt", gz[:len(gz)-9], ImportOptions{}},
		{"gzip cut at a chunk", "corrupt", gz[:len(gz)/2], ImportOptions{}},
		{"zstd cut short", "corrupt", zst[:len(zst)-5], ImportOptions{}},
		{"zstd bit flipped", "corrupt", flipped(zst, len(zst)/2), ImportOptions{}},
		{"lz4 without its end mark", "corrupt", lz[:len(lz)-8], ImportOptions{}},
		{"gzip bit flipped", "corrupt", flipped(gz, len(gz)/2), ImportOptions{}},
		{"xz with a dictionary of 4 GiB", "dictionary", bigXz, ImportOptions{}},
		{"over the limit", "exceeds", nil, ImportOptions{}}, // the reader is made below
		{"wrong sum", "checksum mismatch", good, ImportOptions{SHA256: strings.Repeat("0", 64)}},
		{"no sum", "64 hex digits", good, ImportOptions{SHA256: "abc"}},
		{"wrong longer sum", "SHA-512 checksum mismatch", good, ImportOptions{SHA512: strings.Repeat("0", 128)}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			s := openStore(t, dir)
			var r io.Reader = bytes.NewReader(tt.file)
			if tt.name == "over the limit" {
				r = io.MultiReader(bytes.NewReader(good), endless{})
				tt.want = "limit of 64 MiB"
			}
			_, _, err := s.Import(context.Background(), r, tt.opts)
			var refused *RefusedError
			if !errors.As(err, &refused) || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want a refusal with %q", err, tt.want)
			}
			if left := files(t, dir); len(left) != 0 {
				t.Errorf("left behind: %v", left)
			}
		})
	}
}

// again packs b some more times.
func again(t *testing.T, kind codec.Kind, b []byte, times int) []byte {
	for range times {
		b = pack(t, kind, b)
	}
	return b
}

// endless is a bomb: zeros forever.
type endless struct{}

func (endless) Read(p []byte) (int, error) { clear(p); return len(p), nil }

func flipped(b []byte, at int) []byte {
	b = bytes.Clone(b)
	b[at] ^= 4
	return b
}

func TestImportLeavesNothingWhenTheSourceBreaks(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	raw := diskImage(2*wire.ChunkBytes+8192, 3)
	broken := errors.New("connection reset")
	for _, kind := range []codec.Kind{codec.None, codec.Gzip, codec.Xz, codec.Zstd} {
		file := pack(t, kind, raw)
		r := io.MultiReader(bytes.NewReader(file[:len(file)*3/4]), iotest.ErrReader(broken))
		_, _, err := s.Import(context.Background(), r, ImportOptions{})
		if refused := new(RefusedError); !errors.Is(err, broken) || errors.As(err, &refused) {
			t.Errorf("%s: got %v, want the source's error", kind, err)
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	_, _, err := s.Import(ctx, bytes.NewReader(raw), ImportOptions{
		Progress: func(p ImportProgress) {
			if p.RawBytes > 2*wire.ChunkBytes {
				cancel()
			}
		},
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: %v", err)
	}
	if left := files(t, dir); len(left) != 0 {
		t.Errorf("left behind: %v", left)
	}
}

func TestImportKeepsAReserve(t *testing.T) {
	free := uint64(100 << 20)
	s, err := OpenStore(t.TempDir(), StoreOptions{
		Reserve:   90 << 20,
		FreeSpace: func(string) (uint64, error) { return free, nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	raw := diskImage(3*wire.ChunkBytes, 1)
	packed := pack(t, codec.Gzip, raw)
	for _, tt := range []struct {
		free, size uint64
		file       []byte
		ok         bool
	}{
		{100 << 20, 9 << 20, packed, true},
		{100 << 20, 60 << 20, packed, false}, // stated size does not fit
		{100 << 20, 60 << 20, raw, true},     // zeros take no space
		{91 << 20, 0, raw, false},            // found out while writing
		{10 << 20, 0, raw, false},            // less than the reserve
	} {
		free = tt.free
		_, _, err := s.Import(context.Background(), bytes.NewReader(tt.file), ImportOptions{FileBytes: tt.size})
		var space *SpaceError
		if ok := err == nil; ok != tt.ok || !ok && !errors.As(err, &space) {
			t.Errorf("%d free, file of %d: %v", tt.free, tt.size, err)
		}
	}
}

func FuzzImport(f *testing.F) {
	small := make([]byte, 4096)
	small[450], small[458], small[510], small[511] = 0x83, 1, 0x55, 0xaa
	for _, kind := range []codec.Kind{codec.None, codec.Gzip, codec.Xz, codec.Zstd, codec.Lz4} {
		f.Add(pack(f, kind, small))
	}
	f.Add(gptImage(8192, 512, 15)[:8192])
	f.Add([]byte("QFI\xfb"))
	f.Add(tarOf(f, member{"README", []byte("text")}, member{"disk.raw", small}))
	f.Add(zipOf(f, zip.Store, member{"disk.raw", small}))
	f.Add(fixedVHD(small))
	// One store for all of them: opening one costs more than most imports.
	dir := f.TempDir()
	s, err := OpenStore(dir, StoreOptions{
		MaxBytes: 1 << 20, FreeSpace: func(string) (uint64, error) { return 1 << 40, nil },
	})
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		m, digest, err := s.Import(context.Background(), bytes.NewReader(file), ImportOptions{})
		if err == nil {
			if err := m.Validate(); err != nil {
				t.Error(err)
			}
			if err := s.Verify(digest); err != nil {
				t.Error(err)
			}
			if err := s.Delete(digest); err != nil {
				t.Error(err)
			}
		}
		if left := files(t, dir); len(left) != 0 {
			t.Errorf("refused (%v) or deleted, and left behind %v", err, left)
		}
		// Chunk directories remain, and walking 256 of them takes a millisecond.
		shards, err := os.ReadDir(s.path("chunks"))
		if err != nil {
			t.Error(err)
		}
		for _, shard := range shards {
			if err := os.Remove(filepath.Join(s.path("chunks"), shard.Name())); err != nil {
				t.Error(err)
			}
		}
	})
}

// FuzzInspectDisk is the part of FuzzImport that needs no disk, and so runs a
// thousand times as often.
func FuzzInspectDisk(f *testing.F) {
	f.Add(diskImage(8192, 1))
	f.Add(gptImage(8192, 512, 15))
	f.Add(gptImage(16384, 4096, 3))
	f.Add(pack(f, codec.Xz, []byte("x")))
	f.Fuzz(func(t *testing.T, head []byte) {
		_ = mayHoldDisk(head)
		codec.Detect(head)
		d, err := inspect.Head(head)
		if err == nil && d.Sector != 512 && d.Sector != 4096 {
			t.Errorf("accepted as %+v", d)
		}
	})
}
