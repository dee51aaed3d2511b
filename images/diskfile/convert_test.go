package diskfile

import (
	"bytes"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// sparseDisk writes a raw disk that is mostly zeros: text that packs well, noise that
// does not, a hole in the middle, and a last block that is not full.
func sparseDisk(t testing.TB, dir string) (path string, raw []byte) {
	t.Helper()
	raw = make([]byte, 41<<20+3*512)
	rng := rand.New(rand.NewPCG(1, 2))
	for _, at := range []int{0, 3 << 20, 9<<20 - 100, 33 << 20} {
		for i := range 300 << 10 {
			raw[at+i] = byte(rng.Uint32())
		}
		copy(raw[at+400<<10:], bytes.Repeat([]byte("all work and no play makes a dull disk\n"), 9000))
	}
	copy(raw[len(raw)-700:], bytes.Repeat([]byte("end"), 200))
	path = filepath.Join(dir, "disk.raw")
	if err := os.WriteFile(path, raw, 0o600); err != nil {
		t.Fatal(err)
	}
	return path, raw
}

func convert(t testing.TB, in, out string, args ...string) {
	t.Helper()
	args = append(append([]string{"convert", "-f", "raw"}, args...), in, out)
	if msg, err := exec.Command("qemu-img", args...).CombinedOutput(); err != nil {
		t.Fatalf("qemu-img %v: %v: %s", args, err, msg)
	}
}

// readAll reads a disk chunk by chunk. held is the total size of the chunks the file has data for.
func readAll(t testing.TB, path string, chunk int) (raw []byte, held int, d *Disk) {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		t.Fatal(err)
	}
	if d, err = Open(f, info.Size()); err != nil {
		t.Fatal(err)
	}
	raw = make([]byte, d.Size)
	for at := 0; at < len(raw); at += chunk {
		p := raw[at:min(len(raw), at+chunk)]
		buf := bytes.Repeat([]byte{0xaa}, len(p)) // old contents must be overwritten
		there, err := d.Read(buf, int64(at))
		if err != nil {
			t.Fatalf("at %d: %v", at, err)
		}
		if there {
			held += copy(p, buf)
		}
	}
	return raw, held, d
}

// Every kind that qemu-img writes reads as the disk that it was made of.
func TestReadsWhatQEMUWrites(t *testing.T) {
	testkit.Need(t, "qemu-img")
	dir := t.TempDir()
	source, want := sparseDisk(t, dir)
	for _, tt := range []struct {
		name   string
		format Format
		args   []string
	}{
		{"qcow2", Qcow2, []string{"-O", "qcow2"}},
		{"qcow2 packed", Qcow2, []string{"-O", "qcow2", "-c"}},
		{"qcow2 version 2", Qcow2, []string{"-O", "qcow2", "-c", "-o", "compat=0.10"}},
		{"qcow2 zstd", Qcow2, []string{"-O", "qcow2", "-c", "-o", "compression_type=zstd"}},
		{"qcow2 clusters of 512 bytes", Qcow2, []string{"-O", "qcow2", "-o", "cluster_size=512"}},
		{"qcow2 packed clusters of 512 bytes", Qcow2, []string{"-O", "qcow2", "-c", "-o", "cluster_size=512"}},
		{"qcow2 packed clusters of 2 MiB", Qcow2, []string{"-O", "qcow2", "-c", "-o", "cluster_size=2M"}},
		{"qcow2 extended entries", Qcow2, []string{"-O", "qcow2", "-o", "extended_l2=on,cluster_size=128k"}},
		{"qcow2 extended and packed", Qcow2, []string{"-O", "qcow2", "-c", "-o", "extended_l2=on"}},
		{"qcow2 preallocated", Qcow2, []string{"-O", "qcow2", "-o", "preallocation=metadata"}},
		{"VMDK", VMDK, []string{"-O", "vmdk"}},
		{"VMDK with marked zeros", VMDK, []string{"-O", "vmdk", "-o", "zeroed_grain=on"}},
		{"VMDK stream-optimized", VMDK, []string{"-O", "vmdk", "-o", "subformat=streamOptimized"}},
		{"VHD", VHD, []string{"-O", "vpc"}},
		{"VHD of exact size", VHD, []string{"-O", "vpc", "-o", "force_size=on"}},
		{"VHDX", VHDX, []string{"-O", "vhdx"}},
		{"VHDX fixed", VHDX, []string{"-O", "vhdx", "-o", "subformat=fixed"}},
		{"VHDX blocks of 1 MiB", VHDX, []string{"-O", "vhdx", "-o", "block_size=1M"}},
		{"VDI", VDI, []string{"-O", "vdi"}},
		{"VDI fixed", VDI, []string{"-O", "vdi", "-o", "static=on"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(t.TempDir(), "image")
			convert(t, source, path, tt.args...)
			got, held, d := readAll(t, path, 4<<20)
			if d.Format != tt.format {
				t.Errorf("taken for %s", d.Format)
			}
			if tt.format == VHD && len(got) > len(want) { // a whole number of cylinders
				if !bytes.Equal(got[len(want):], make([]byte, len(got)-len(want))) {
					t.Error("something lies behind the disk")
				}
				got = got[:len(want)]
			}
			if !bytes.Equal(got, want) {
				t.Errorf("another disk came out: %d bytes of %d", len(got), len(want))
			}
			if held == len(got) && !bytes.Contains([]byte(tt.name), []byte("fixed")) && !bytes.Contains([]byte(tt.name), []byte("preallocated")) {
				t.Error("holes were read")
			}
		})
	}
}
