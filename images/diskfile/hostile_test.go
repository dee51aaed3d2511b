package diskfile

import (
	"bytes"
	"errors"
	"io"
	"runtime"
	"strings"
	"testing"
)

// openAll opens a file and reads its disk, limited to most bytes.
func openAll(file []byte, most int64) ([]byte, error) {
	d, err := Open(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		return nil, err
	}
	var out []byte
	buf := make([]byte, 1<<20)
	for at := int64(0); at < min(d.Size, most); at += int64(len(buf)) {
		p := buf[:min(int64(len(buf)), d.Size-at)]
		held, err := d.Read(p, at)
		if err != nil {
			return out, err
		}
		if !held {
			clear(p)
		}
		if len(out) < 1<<20 {
			out = append(out, p...)
		}
	}
	return out, nil
}

func TestReadsSmallFiles(t *testing.T) {
	want := make([]byte, sampleDisk)
	copy(want[sectorBytes:], "hello")
	for name, file := range samples(t) {
		if got, err := openAll(file, 1<<30); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: %v, %q", name, err, bytes.Trim(got, "\x00"))
		}
	}
}

// Every defect in a file is named immediately, without using memory.
func TestRefusesByName(t *testing.T) {
	change := func(b []byte, at int, with string) []byte {
		copy(b[at:], with)
		return b
	}
	u64 := func(n uint64) string { return string(be.AppendUint64(nil, n)) }
	backed := change(sampleQcow2(), 8, u64(200)+"\x00\x00\x00\x0a")
	copy(backed[200:], "base.qcow2")
	// A disk of 64 GiB whose first table leads to one second table, again and again.
	loop := sampleQcow2()
	const entries = 64 << 30 / (512 * 64)
	copy(loop[24:], u64(64<<30))
	be.PutUint32(loop[36:], entries)
	be.PutUint64(loop[40:], 2048)
	for range entries {
		loop = be.AppendUint64(loop, 1024)
	}
	vhdx := func(change func(p vhdxParts)) []byte {
		p := sampleVHDXParts()
		change(p)
		return p.file()
	}
	openLog := vhdx(func(p vhdxParts) {
		copy(p.header[48:64], "the log's own id")
		le.PutUint32(p.header[68:], 64<<10)
		le.PutUint64(p.header[72:], 512<<10)
	})
	copy(openLog[512<<10+4096:], "loge")
	copy(openLog[512<<10+4096+32:], "the log's own id")
	for _, tt := range []struct {
		name string
		file []byte
		want string
	}{
		{"nothing", nil, "not a supported"},
		{"qcow2 with a backing file", backed, `backing file "base.qcow2"`},
		{"qcow2 with AES", change(sampleQcow2(), 32, "\x00\x00\x00\x01"), "encrypted"},
		{"qcow2 with a data file", change(sampleQcow2(), 72, u64(qcow2DataFile)), "external data file"},
		{"qcow2 marked corrupt", change(sampleQcow2(), 72, u64(qcow2Corrupt)), "qemu-img check"},
		{"qcow2 of tomorrow", change(sampleQcow2(), 72, u64(1<<9)), "unsupported features"},
		{"qcow of old", change(sampleQcow2(), 4, "\x00\x00\x00\x01"), "version 1"},
		{"qcow2 of 2^60 bytes", change(sampleQcow2(), 24, u64(1<<60)), "damaged"},
		{"qcow2 of 2^55 bytes with a table of one entry", change(sampleQcow2(), 24, u64(1<<55)), "L1 table has 1 entries"},
		{"qcow2 with clusters of 4 GiB", change(sampleQcow2(), 20, "\x00\x00\x00\x20"), "damaged"},
		{"qcow2 whose first table is behind the end", change(sampleQcow2(), 40, u64(1<<40)), "truncated"},
		{"qcow2 whose first table is at -1", change(sampleQcow2(), 40, u64(1<<64-1)), "truncated"},
		{"qcow2 whose packed cluster is behind the end", change(sampleQcow2(), 1032, u64(1<<62|1<<50)), "truncated"},
		{"qcow2 whose packed cluster is none", change(sampleQcow2(), 1032, u64(1<<62|1536)), "compressed cluster at byte 1536"},
		{"qcow2 with tables in a loop", loop, "too many times"},
		{"VMDK of a snapshot", change(change(sampleVMDK(), 28, "\x03\x00\x00\x00\x00\x00\x00\x00\x01"), 1536, "parentCID=12345678\n"), "snapshots"},
		{"VMDK with blocks of 2^40 sectors", change(sampleVMDK(), 20, "\x00\x00\x00\x00\x00\x01"), "damaged"},
		{"VMDK with tables of 2^32 entries", change(sampleVMDK(), 44, "\xff\xff\xff\xff"), "damaged"},
		{"VMDK with a packed block of 4 GiB", change(sampleStream(t), 1544, "\xff\xff\xff\xff"), "compressed block at byte 1536"},
		{"VMDK without its end", sampleStream(t)[:2048], "missing"},
		{"VMDK of ESX", []byte("COWD" + strings.Repeat("\x00", 600)), "ESX"},
		{"VMDK of several files", []byte("# Disk DescriptorFile\nRW 9 SPARSE \"a-s001.vmdk\"\nRW 9 SPARSE \"a-s002.vmdk\"\n"), `in other files (2, starting with "a-s001.vmdk")`},
		{"VHD that differs", change(sampleVHD(), 63, "\x04"), "Merge-VHD"},
		{"VHD of 2^60 bytes", change(sampleVHD(), 48, u64(1<<60)), "damaged"},
		{"VHD with a block behind the end", change(sampleVHD(), 1540, "\x7f"), "truncated"},
		{"VDI that differs", change(sampleVDI(), 0x4c, "\x04"), "clone the disk"},
		{"VDI of 2^60 bytes", change(sampleVDI(), 0x177, "\x10"), "damaged"},
		{"VHDX that differs", vhdx(func(p vhdxParts) { p.metadata[132] = 2 }), "Merge-VHD"},
		{"VHDX of 2^60 bytes", vhdx(func(p vhdxParts) { p.metadata[143] = 0x10 }), "damaged"},
		{"VHDX with blocks of 2 GiB", vhdx(func(p vhdxParts) { copy(p.metadata[128:], "\x00\x00\x00\x80") }), "damaged"},
		{"VHDX with a log", openLog, "was not closed properly"},
		{"VHDX with wrong sums", change(sampleVHDXParts().file(), 64<<10+20, "x"), "neither copy of its header"},
		{"VHDX with a block behind the end", vhdx(func(p vhdxParts) { p.table[5] = 1 }), "truncated"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err := openAll(tt.file, 1<<40)
			runtime.ReadMemStats(&after)
			var format *FormatError
			if !errors.As(err, &format) || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want a refusal with %q", err, tt.want)
			}
			if grown := after.Sys - min(before.Sys, after.Sys); grown > 64<<20 {
				t.Errorf("the process grew by %d MiB", grown>>20)
			}
		})
	}
}

// A read error is not the file's fault.
func TestTellsAReadErrorFromDamage(t *testing.T) {
	broken := errors.New("input/output error")
	for name, file := range samples(t) {
		for _, good := range []int{0, 1, 2, 3} {
			r := &failing{ReaderAt: bytes.NewReader(file), good: good, err: broken}
			d, err := Open(r, int64(len(file)))
			if err == nil {
				_, err = d.Read(make([]byte, sampleDisk), 0)
			}
			var format *FormatError
			if !errors.Is(err, broken) || errors.As(err, &format) {
				t.Errorf("%s after %d reads: %v", name, good, err)
			}
		}
	}
}

// failing is a disk that fails after a few reads.
type failing struct {
	io.ReaderAt
	good int
	err  error
}

func (f *failing) ReadAt(p []byte, off int64) (int, error) {
	if f.good--; f.good < 0 {
		return 0, f.err
	}
	return f.ReaderAt.ReadAt(p, off)
}

func FuzzOpen(f *testing.F) {
	for name, file := range samples(f) {
		if name != "VHDX" { // FuzzVHDX gives it good sums
			f.Add(file)
		}
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		_, _ = openAll(file, 16<<20)
	})
}

func FuzzVHDX(f *testing.F) {
	p := sampleVHDXParts()
	f.Add(p.header, p.regions, p.metadata, p.table)
	f.Fuzz(func(t *testing.T, header, regions, metadata, table []byte) {
		_, _ = openAll(vhdxParts{header, regions, metadata, table}.file(), 16<<20)
	})
}
