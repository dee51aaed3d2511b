package images

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images/internal/codec"
)

// member is a file in an archive.
type member struct {
	name string
	data []byte
}

func tarOf(t testing.TB, members ...member) []byte {
	t.Helper()
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, m := range members {
		if err := w.WriteHeader(&tar.Header{Name: m.name, Mode: 0o644, Size: int64(len(m.data)), ModTime: time.Unix(0, 0)}); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write(m.data); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// zipOf writes sizes and CRCs after each file, as programs that write into a pipe do.
func zipOf(t testing.TB, method uint16, members ...member) []byte {
	t.Helper()
	var out bytes.Buffer
	w := zip.NewWriter(&out)
	for _, m := range members {
		h := &zip.FileHeader{Name: m.name, Method: method}
		h.SetMode(fs.ModeNamedPipe | 0o600)
		f, err := w.CreateHeader(h)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.Write(m.data); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// run pipes in through a program, or skips the test if that is not installed.
func run(t testing.TB, in []byte, name string, args ...string) []byte {
	t.Helper()
	testkit.Need(t, name)
	cmd := exec.Command(name, args...)
	cmd.Stdin = bytes.NewReader(in)
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %v: %v", name, args, err)
	}
	return out
}

// qemuImg converts a raw disk.
func qemuImg(t testing.TB, raw []byte, args ...string) []byte {
	t.Helper()
	dir := t.TempDir()
	in, out := filepath.Join(dir, "in"), filepath.Join(dir, "out")
	if err := os.WriteFile(in, raw, 0o600); err != nil {
		t.Fatal(err)
	}
	run(t, nil, "qemu-img", append(append([]string{"convert", "-f", "raw"}, args...), in, out)...)
	b, err := os.ReadFile(out)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// fixedVHD is a raw disk with its footer.
func fixedVHD(raw []byte) []byte {
	footer := make([]byte, 512)
	copy(footer, "conectix")
	binary.BigEndian.PutUint64(footer[48:], uint64(len(raw)))
	binary.BigEndian.PutUint32(footer[60:], 2)
	return append(bytes.Clone(raw), footer...)
}

// An image has the digest of its raw disk in any format, whether the file is uploaded or local.
func TestImportTakesEveryForm(t *testing.T) {
	importEveryForm(t, false)
}

func importEveryForm(t *testing.T, largeDisks bool) {
	raw := diskImage(2*wire.ChunkBytes+8192, 3)
	if !largeDisks {
		raw = slices.Concat(diskImage(512<<10, 3)[:504<<10], raw[len(raw)-8192:])
	}
	whole := diskImage(2*wire.ChunkBytes, 3)
	note := member{"README", []byte("Write this to a disk.\n")}
	kernel := member{"vmlinuz.gz", pack(t, codec.Gzip, append(make([]byte, 0x202), "HdrS"...))}
	disk := member{"disk.raw", raw}
	gz, half := pack(t, codec.Gzip, raw), len(raw)/2
	for _, tt := range []struct {
		name string
		want []byte
		make func(t *testing.T) []byte
	}{
		{"sectors that are not whole", raw, func(*testing.T) []byte { return bytes.TrimRight(raw, "\x00") }},
		{"fixed VHD", raw, func(*testing.T) []byte { return fixedVHD(raw) }},
		{"fixed VHD of whole chunks", whole, func(*testing.T) []byte { return fixedVHD(whole) }},
		{"gzip with zeros behind it", raw, func(*testing.T) []byte { return append(bytes.Clone(gz), make([]byte, 10240)...) }},
		{"gzip with a signature behind it", raw, func(*testing.T) []byte { return append(bytes.Clone(gz), "untrusted comment"...) }},
		{"gzip of two members", raw, func(t *testing.T) []byte {
			return append(pack(t, codec.Gzip, raw[:half]), pack(t, codec.Gzip, raw[half:])...)
		}},
		{"gzip in gzip", raw, func(t *testing.T) []byte { return pack(t, codec.Gzip, gz) }},
		{"pzstd", raw, func(t *testing.T) []byte {
			return append([]byte("\x50\x2a\x4d\x18\x04\x00\x00\x00size"), pack(t, codec.Zstd, raw)...)
		}},
		{"xz of two streams with padding", raw, func(t *testing.T) []byte {
			return append(append(pack(t, codec.Xz, raw[:half]), make([]byte, 8)...), pack(t, codec.Xz, raw[half:])...)
		}},
		{"bzip2", raw, func(t *testing.T) []byte { return run(t, raw, "bzip2", "-c") }},
		{"bzip2 with zeros behind it", raw, func(t *testing.T) []byte { return append(run(t, raw, "bzip2", "-c"), make([]byte, 512)...) }},
		{"lz4", raw, func(t *testing.T) []byte { return pack(t, codec.Lz4, raw) }},
		{"lz4 with padding", raw, func(t *testing.T) []byte { return append(pack(t, codec.Lz4, raw), make([]byte, 512)...) }},
		{"lz4 of two frames", raw, func(t *testing.T) []byte {
			return append(pack(t, codec.Lz4, raw[:half]), pack(t, codec.Lz4, raw[half:])...)
		}},
		{"tar", raw, func(t *testing.T) []byte { return tarOf(t, note, disk, kernel) }},
		{"tar.gz", raw, func(t *testing.T) []byte { return pack(t, codec.Gzip, tarOf(t, note, kernel, disk)) }},
		{"tar.xz", raw, func(t *testing.T) []byte { return pack(t, codec.Xz, tarOf(t, disk)) }},
		{"tar.zst with a packed disk", raw, func(t *testing.T) []byte {
			return pack(t, codec.Zstd, tarOf(t, note, member{"disk.raw.gz", gz}))
		}},
		{"zip", raw, func(t *testing.T) []byte { return zipOf(t, zip.Deflate, note, disk, kernel) }},
		{"zip, stored", raw, func(t *testing.T) []byte { return zipOf(t, zip.Store, disk) }},
		{"qcow2 of several chunks", whole, func(t *testing.T) []byte { return qemuImg(t, whole, "-O", "qcow2") }},
		{"qcow2", raw, func(t *testing.T) []byte { return qemuImg(t, raw, "-c", "-O", "qcow2") }},
		{"qcow2 in xz", raw, func(t *testing.T) []byte { return pack(t, codec.Xz, qemuImg(t, raw, "-O", "qcow2")) }},
		{"VHDX in zip", raw, func(t *testing.T) []byte {
			return zipOf(t, zip.Deflate, member{"cloud.vhdx", qemuImg(t, raw, "-O", "vhdx")})
		}},
		{"OVA", raw, func(t *testing.T) []byte {
			vmdk := qemuImg(t, raw, "-O", "vmdk", "-o", "subformat=streamOptimized")
			return tarOf(t, member{"cloud.ovf", []byte(`<?xml version="1.0"?><Envelope/>`)}, member{"cloud-disk1.vmdk", vmdk},
				member{"cloud.mf", []byte("SHA256(cloud.ovf)= " + strings.Repeat("0", 64) + "\n")})
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			file := tt.make(t)
			dir := t.TempDir()
			s := openStore(t, dir)
			_, want := mustImport(t, s, tt.want)
			m, got, err := s.Import(t.Context(), bytes.NewReader(file), ImportOptions{FileBytes: uint64(len(file)), SHA256: sha(file)})
			if err != nil || got != want {
				t.Fatalf("sent: %v, %s of %d bytes, want %s of %d", err, got, m.SizeBytes, want, len(tt.want))
			}
			path := filepath.Join(t.TempDir(), "image")
			if err := os.WriteFile(path, file, 0o600); err != nil {
				t.Fatal(err)
			}
			f, err := os.Open(path)
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			if _, got, err = s.Import(t.Context(), f, ImportOptions{SHA512: sha512Of(file)}); err != nil || got != want {
				t.Errorf("from this machine: %v, %s, want %s", err, got, want)
			}
			if spooled, _ := filepath.Glob(filepath.Join(dir, "tmp", "*")); len(spooled) > 0 {
				t.Errorf("left behind: %v", spooled)
			}
		})
	}
}

// For a non-image, the error says what it is and what to do.
func TestImportNamesWhatItRefuses(t *testing.T) {
	at := func(offset int, magic string) []byte {
		b := make([]byte, 128<<10)
		copy(b[offset:], magic)
		return b
	}
	raw := diskImage(2*wire.ChunkBytes, 3)
	hybrid := bytes.Clone(raw)
	copy(hybrid[32768:], "\x01CD001\x01\x00"+strings.Repeat(" ", 32)+"Debian 13 amd64")
	disks := []member{{"system.img", raw}, {"data.img", raw}}
	many := make([]member, maxBeside+2)
	for i := range many {
		many[i] = member{"etc/file", []byte("text")}
	}
	for _, tt := range []struct {
		name string
		file []byte
		want []string
	}{
		{"hybrid ISO", hybrid, []string{"ISO (Debian 13 amd64)", "lpmos profile add NAME --from-iso FILE"}},
		{"ISO in gzip", pack(t, codec.Gzip, hybrid), []string{"--from-iso"}},
		{"ext4", at(0x438, "\x53\xef"), []string{"ext4 filesystem without a partition table"}},
		{"btrfs", at(0x10040, "_BHRfS_M"), []string{"btrfs"}},
		{"WIM", at(0, "MSWIM\x00\x00\x00"), []string{"Windows image (WIM)"}},
		{"squashfs", at(0, "hsqs"), []string{"squashfs"}},
		{"kernel", at(0x202, "HdrS"), []string{"Linux kernel"}},
		{"checksums", []byte(strings.Repeat("a", 64) + "  debian-13.qcow2\n"), []string{"checksum list"}},
		{"checksums of Rocky", []byte("# x.qcow2: 3 bytes\nSHA256 (x.qcow2) = " + strings.Repeat("a", 64) + "\n"), []string{"checksum list"}},
		{"torrent", []byte("d8:announce35:https://torrent.example/announcee"), []string{"torrent"}},
		{"web page", []byte("\n<!doctype HTML><title>404"), []string{"web page"}},
		{"VMDK descriptor", []byte("# Disk DescriptorFile\nversion=1\nRW 63 FLAT \"cloud-flat.vmdk\" 0\n"), []string{`"cloud-flat.vmdk"`, "import the data file"}},
		{"two disks in tar", tarOf(t, disks...), []string{`"system.img" and "data.img"`}},
		{"two disks in zip", zipOf(t, zip.Deflate, disks...), []string{`"system.img" and "data.img"`}},
		{"tar without a disk", tarOf(t, member{"README", []byte("hi")}, member{"rootfs.img", at(0x438, "\x53\xef")}), []string{`"rootfs.img"`, "ext4"}},
		{"tar of a system", tarOf(t, many...), []string{"too many other files"}},
		{"zip without a disk", zipOf(t, zip.Deflate, member{"README", []byte("hi")}), []string{`"README"`, "plain text"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			_, _, err := openStore(t, dir).Import(context.Background(), bytes.NewReader(tt.file), ImportOptions{})
			var refused *RefusedError
			if !errors.As(err, &refused) {
				t.Fatalf("got %v, want a refusal", err)
			}
			for _, want := range tt.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("%v: does not say %q", err, want)
				}
			}
			if left := files(t, dir); len(left) != 0 {
				t.Errorf("left behind: %v", left)
			}
		})
	}
}

// Data after a VM disk in an archive is checked too: another disk, or the outer layer's checksum.
func TestImportLooksBehindTheDiskOfAnArchive(t *testing.T) {
	disk := member{"disk.vmdk", qemuImg(t, diskImage(wire.ChunkBytes, 3), "-O", "vmdk")}
	packed := pack(t, codec.Gzip, tarOf(t, disk))
	for want, file := range map[string][]byte{
		"multiple disks": tarOf(t, disk, member{"data.vmdk", disk.data}),
		"corrupt":        flipped(packed, len(packed)-6),
	} {
		_, _, err := openStore(t, t.TempDir()).Import(t.Context(), bytes.NewReader(file), ImportOptions{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a refusal with %q", err, want)
		}
	}
}

// A disk whose size is known is refused before it is read.
func TestImportRefusesLargeDisksAtOnce(t *testing.T) {
	s := openStore(t, t.TempDir()) // 64 MiB at most
	large := gptImage(wire.ChunkBytes, 512, 1<<20)
	header := new(bytes.Buffer)
	w := tar.NewWriter(header)
	if err := w.WriteHeader(&tar.Header{Name: "disk.raw", Size: 1 << 40}); err != nil {
		t.Fatal(err)
	}
	header.Write(large)
	for name, tt := range map[string]struct {
		file io.Reader
		opts ImportOptions
	}{
		"by its length":          {endless{}, ImportOptions{FileBytes: 127 << 30}},
		"by its partition table": {io.MultiReader(bytes.NewReader(large), endless{}), ImportOptions{}},
		"by the archive":         {io.MultiReader(header, endless{}), ImportOptions{}},
	} {
		c := &counted{r: tt.file}
		_, _, err := s.Import(t.Context(), c, tt.opts)
		if err == nil || !strings.Contains(err.Error(), "exceeds the limit of 64 MiB") || c.n > 8<<20 {
			t.Errorf("%s: %v after %d bytes", name, err, c.n)
		}
	}
}

// Temporary copies are limited by the free space, and a local file is not copied.
func TestImportCopiesWithinTheReserve(t *testing.T) {
	raw := diskImage(3*wire.ChunkBytes, 1)
	file := zipOf(t, zip.Store, member{"disk.raw", raw})
	dir := t.TempDir()
	free := uint64(100<<20 + 2*wire.ChunkBytes)
	s, err := OpenStore(dir, StoreOptions{Reserve: 100 << 20, FreeSpace: func(string) (uint64, error) {
		free -= wire.ChunkBytes / 2 // simulates another writer
		return free, nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	_, _, err = s.Import(t.Context(), bytes.NewReader(file), ImportOptions{})
	var full *SpaceError
	if !errors.As(err, &full) {
		t.Errorf("sent: %v, want that space is short", err)
	}
	if left := files(t, dir); len(left) != 0 {
		t.Errorf("left behind: %v", left)
	}
	path := filepath.Join(t.TempDir(), "disk.zip")
	if err := os.WriteFile(path, file, 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	free = 100<<20 + 3*wire.ChunkBytes
	if _, _, err := s.Import(t.Context(), f, ImportOptions{}); err != nil {
		t.Errorf("from this machine: %v", err)
	}
}

// A name in an archive is not used as a path: the disk always goes into chunks.
func TestNamesInArchivesLeadNowhere(t *testing.T) {
	t.Parallel()
	raw := diskImage(1<<20, 1)
	out := filepath.Join(t.TempDir(), "out")
	for _, name := range []string{"../../../../../../../../../.." + out, out, "./a/../../disk.raw"} {
		for _, packed := range [][]byte{tarOf(t, member{name, raw}), zipOf(t, zip.Deflate, member{name, raw})} {
			dir := filepath.Join(t.TempDir(), "store")
			_, digest := mustImport(t, openStore(t, dir), packed)
			if _, want := mustImport(t, openStore(t, t.TempDir()), raw); digest != want {
				t.Errorf("%s: another disk came out", name)
			}
			if _, err := os.Lstat(out); !errors.Is(err, fs.ErrNotExist) {
				t.Fatalf("%s was written (%v)", name, err)
			}
			for _, f := range files(t, dir) {
				if !strings.HasPrefix(f, "chunks") && !strings.HasPrefix(f, "manifests") {
					t.Errorf("%s left %s in the store", name, f)
				}
			}
		}
	}
}
